//! Removes options that the compiler cannot interpret from a parsed file. That leaves everything
//! that a comparison or a record needs.

use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FileDescriptorProto, UninterpretedOption,
};
use protox::file::File;

type Filter<'a> = &'a dyn Fn(&UninterpretedOption) -> bool;

/// Filters the options of declarations. Each kind has its own type of options.
macro_rules! retain {
    ($is_kept:expr, $declarations:expr) => {
        for options in $declarations.into_iter().filter_map(|it| it.options.as_mut()) {
            options.uninterpreted_option.retain($is_kept);
        }
    };
}

pub(super) fn retain_options(file: File, is_kept: Filter<'_>) -> File {
    let mut file = FileDescriptorProto::from(file);
    retain!(is_kept, [&mut file]);
    retain!(is_kept, &mut file.extension);
    retain!(is_kept, &mut file.service);
    retain!(is_kept, file.service.iter_mut().flat_map(|service| &mut service.method));
    retain_in_types(&mut file.message_type, &mut file.enum_type, is_kept);
    file.into()
}

fn retain_in_types(
    messages: &mut [DescriptorProto],
    enums: &mut [EnumDescriptorProto],
    is_kept: Filter<'_>,
) {
    retain!(is_kept, &mut *enums);
    retain!(is_kept, enums.iter_mut().flat_map(|it| &mut it.value));
    retain!(is_kept, &mut *messages);
    for message in messages {
        retain!(is_kept, message.field.iter_mut().chain(&mut message.extension));
        retain!(is_kept, &mut message.oneof_decl);
        retain_in_types(&mut message.nested_type, &mut message.enum_type, is_kept);
    }
}
