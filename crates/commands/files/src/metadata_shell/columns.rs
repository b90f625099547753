//! Arranges names in as many columns as fit a terminal, and fills each column from top to bottom.

/// The number of spaces between two columns.
const GAP: usize = 2;

/// Arranges the names; one per line if the width is not known.
pub(super) fn arrange(names: &[String], width: Option<usize>) -> String {
    let column_count_max = width.unwrap_or(0) / 4;
    let fitting = (2..=column_count_max.min(names.len())).rev().find_map(|columns| {
        let rows = names.len().div_ceil(columns);
        let widths: Vec<usize> = names.chunks(rows).map(widest).collect();
        let total: usize = widths.iter().sum();
        // With this number of rows, the names may fill fewer columns, which a later attempt covers.
        (widths.len() == columns && total <= width?).then_some((rows, widths))
    });
    let (rows, widths) = fitting.unwrap_or((names.len(), vec![0]));
    let mut text = String::new();
    for row in 0..rows {
        let mut line = String::new();
        for (name, width) in names.iter().skip(row).step_by(rows).zip(&widths) {
            line.push_str(&format!("{name:width$}"));
        }
        text.push_str(line.trim_end());
        text.push('\n');
    }
    text
}

fn widest(names: &[String]) -> usize {
    let widths = names.iter().map(|name| name.chars().count() + GAP);
    widths.max().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_fill_columns_from_top_to_bottom() {
        let names = ["a", "bbb", "cc", "d", "e"].map(str::to_owned);
        assert_eq!(arrange(&names, None), "a\nbbb\ncc\nd\ne\n");
        assert_eq!(arrange(&names, Some(11)), "a    d\nbbb  e\ncc\n");
        assert_eq!(arrange(&names, Some(5)), "a\nbbb\ncc\nd\ne\n");
        assert_eq!(arrange(&names, Some(80)), "a  bbb  cc  d  e\n");
        assert_eq!(arrange(&[], Some(80)), "");
    }
}
