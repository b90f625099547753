//! Other registries accept custom options that no import defines. Such a file is compiled without
//! them, which leaves everything that a comparison needs.

use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FileDescriptorProto, UninterpretedOption,
};
use protox::file::File;

/// Removes the custom options of declarations. Each kind has its own type of options.
macro_rules! strip {
    ($declarations:expr) => {
        for options in $declarations.into_iter().filter_map(|it| it.options.as_mut()) {
            options.uninterpreted_option.retain(is_standard);
        }
    };
}

pub(super) fn without_custom_options(file: File) -> File {
    let mut file = FileDescriptorProto::from(file);
    strip!([&mut file]);
    strip!(&mut file.extension);
    strip!(&mut file.service);
    strip!(file.service.iter_mut().flat_map(|service| &mut service.method));
    strip_types(&mut file.message_type, &mut file.enum_type);
    file.into()
}

fn strip_types(messages: &mut [DescriptorProto], enums: &mut [EnumDescriptorProto]) {
    strip!(&mut *enums);
    strip!(enums.iter_mut().flat_map(|it| &mut it.value));
    strip!(&mut *messages);
    for message in messages {
        strip!(message.field.iter_mut().chain(&mut message.extension));
        strip!(&mut message.oneof_decl);
        strip_types(&mut message.nested_type, &mut message.enum_type);
    }
}

fn is_standard(option: &UninterpretedOption) -> bool {
    !option.name.iter().any(|part| part.is_extension)
}
