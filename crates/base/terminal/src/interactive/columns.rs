//! Tables at a terminal: columns that are aligned and fit its width, with headings and what needs
//! attention standing out.
//!
//! Invariant: numbers are shown whole. Names are shortened in the middle, ids first. Where that is
//! not enough, columns are left out from the end and named below; essential ones go last.

use unicode_width::UnicodeWidthStr;

use super::Style;
use crate::output::{Layout, Table};

/// Between two columns.
const GAP: usize = 2;

/// Names and ids are not shortened to fewer characters.
const NAME_WIDTH_MIN: usize = 12;

/// Other columns are left out before an essential one is shortened to fewer characters.
const ESSENTIAL_WIDTH_MIN: usize = 30;

/// Columns of text with their widths.
#[derive(Debug)]
struct Grid {
    indent: usize,
    columns: Vec<GridColumn>,
    /// The headings, if the first lines have some, and the rows.
    lines: Vec<Vec<Piece>>,
}

#[derive(Debug)]
struct GridColumn {
    heading: &'static str,
    has_ids: bool,
    is_essential: bool,
    /// The place of its pieces in each line.
    index: usize,
    width: usize,
    width_min: usize,
}

#[derive(Debug)]
struct Piece {
    text: String,
    style: Option<Style>,
}

/// The lines of a table for a terminal of `width_max` characters.
pub(super) fn render(table: &Table, width_max: usize, shows_colors: bool) -> String {
    match table.layout {
        Layout::Labelled { before, wraps, .. } => {
            let indent = if before.is_empty() { 0 } else { GAP };
            let labeled = Grid::with_labels(table, indent);
            match wraps || labeled.width() <= width_max {
                true => labeled.text(shows_colors),
                false => render_with_headings(table, indent, width_max, shows_colors),
            }
        }
        Layout::Headed { before, .. } => {
            before.to_owned() + &render_with_headings(table, 0, width_max, shows_colors)
        }
    }
}

fn render_with_headings(
    table: &Table,
    indent: usize,
    width_max: usize,
    shows_colors: bool,
) -> String {
    let mut grid = Grid::with_headings(table, indent, |heading| [heading, ""]);
    if grid.width() > width_max {
        grid = Grid::with_headings(table, indent, in_two_lines);
    }
    let left_out = grid.fit(width_max);
    let mut text = grid.text(shows_colors);
    if !left_out.is_empty() {
        let left_out = left_out.join(", ");
        text.push_str(&format!(
            "(no room for {left_out}: a wider terminal or --output json shows more)\n"
        ));
    }
    text
}

/// Breaks a heading before its last word.
fn in_two_lines(heading: &str) -> [&str; 2] {
    let is_camel = heading.contains(|letter: char| letter.is_ascii_lowercase());
    let last_word = match is_camel {
        true => heading.rfind(|letter: char| letter.is_ascii_uppercase()),
        false => heading.rfind(['-', ' ']).map(|at| at + 1),
    };
    match heading.split_at(last_word.unwrap_or(0)) {
        ("", heading) => ["", heading],
        (first, last) => [first.trim_end(), last],
    }
}

impl Grid {
    fn with_labels(table: &Table, indent: usize) -> Self {
        let lines = table.rows.iter().map(|row| {
            let cells = table.columns.iter().zip(row);
            let cells = cells.filter(|(column, _)| !column.heading.is_empty());
            let pieces = cells.map(|(column, cell)| Piece {
                text: match cell.has_text() {
                    true => format!("{}: {}", column.heading, cell.text()),
                    false => String::new(),
                },
                style: cell.style(),
            });
            pieces.collect()
        });
        Self::new(table, indent, 0, lines.collect())
    }

    /// `lines_of` divides a heading into two lines, of which the second may be empty for all.
    fn with_headings(
        table: &Table,
        indent: usize,
        lines_of: fn(&'static str) -> [&'static str; 2],
    ) -> Self {
        let columns = table.columns.iter().map(|column| column.heading);
        let headings = columns.filter(|heading| !heading.is_empty()).map(lines_of);
        let heading = |line: usize| {
            let pieces = headings
                .clone()
                .map(|lines| Piece { text: lines[line].to_owned(), style: Some(Style::Heading) });
            pieces.collect::<Vec<_>>()
        };
        let mut lines = vec![heading(0), heading(1)];
        lines.retain(|line| line.iter().any(|piece| !piece.text.is_empty()));
        let heading_count = lines.len();
        for row in &table.rows {
            let cells = table.columns.iter().zip(row);
            let cells = cells.filter(|(column, _)| !column.heading.is_empty());
            let pieces =
                cells.map(|(_, cell)| Piece { text: cell.text().to_owned(), style: cell.style() });
            lines.push(pieces.collect());
        }
        Self::new(table, indent, heading_count, lines)
    }

    /// The first `heading_count` lines are headings.
    fn new(table: &Table, indent: usize, heading_count: usize, lines: Vec<Vec<Piece>>) -> Self {
        let columns = table.columns.iter();
        let columns = columns.filter(|column| !column.heading.is_empty());
        let columns = columns.enumerate().map(|(at, column)| {
            let texts = || lines.iter().map(|line| &*line[at].text);
            let least = texts().enumerate().map(|(index, text)| {
                let is_name = text.contains(|letter: char| letter.is_alphabetic());
                match is_name && index >= heading_count {
                    true => length(text).min(NAME_WIDTH_MIN),
                    false => length(text),
                }
            });
            GridColumn {
                heading: column.heading,
                has_ids: column.has_ids,
                is_essential: column.is_essential,
                index: at,
                width: texts().map(length).max().unwrap_or(0),
                width_min: least.max().unwrap_or(0),
            }
        });
        Self { indent, columns: columns.collect(), lines }
    }

    /// Makes it as narrow as this, as far as possible. Returns the columns that were left out.
    fn fit(&mut self, width_max: usize) -> Vec<&'static str> {
        let mut left_out = Vec::new();
        while self.line_width(GridColumn::readable_width) > width_max
            && self.columns.len() > 1
            && let Some(at) = self.columns.iter().rposition(|column| !column.is_essential)
        {
            left_out.push(self.columns.remove(at));
        }
        while self.line_width(|column| column.width_min) > width_max
            && self.columns.len() > 1
            && let Some(column) = self.columns.pop()
        {
            left_out.push(column);
        }
        while self.width() > width_max {
            let columns = self.columns.iter_mut();
            let columns = columns.filter(|column| column.width > column.width_min);
            match columns.max_by_key(|it| (it.width > it.readable_width(), it.has_ids, it.width)) {
                Some(column) => column.width -= 1,
                None => break,
            }
        }
        left_out.sort_by_key(|column| column.index);
        left_out.into_iter().map(|column| column.heading).collect()
    }

    fn width(&self) -> usize {
        self.line_width(|column| column.width)
    }

    fn line_width(&self, width: impl Fn(&GridColumn) -> usize) -> usize {
        let gaps = GAP * self.columns.len().saturating_sub(1);
        self.indent + gaps + self.columns.iter().map(width).sum::<usize>()
    }

    fn text(&self, shows_colors: bool) -> String {
        let mut text = String::new();
        for line in &self.lines {
            let mut space = self.indent;
            for column in &self.columns {
                let piece = &line[column.index];
                let shown = shorten(&piece.text, column.width);
                let shown = shown.trim_end();
                if !shown.is_empty() {
                    text.push_str(&" ".repeat(space));
                    space = 0;
                }
                match piece.style.filter(|_| shows_colors && !shown.is_empty()) {
                    Some(style) => text.push_str(&style.paint(shown)),
                    None => text.push_str(shown),
                }
                space += column.width - length(shown) + GAP;
            }
            text.push('\n');
        }
        text
    }
}

impl GridColumn {
    /// The width that it keeps as long as other columns can make room.
    fn readable_width(&self) -> usize {
        let wanted = if self.is_essential { self.width.min(ESSENTIAL_WIDTH_MIN) } else { 0 };
        wanted.max(self.width_min)
    }
}

fn length(text: &str) -> usize {
    text.width()
}

/// The beginning and the end of a text that is longer than `width`.
fn shorten(text: &str, width: usize) -> String {
    if length(text) <= width {
        return text.to_owned();
    }
    let kept = width.saturating_sub(1);
    let boundaries = || text.char_indices().map(|(at, _)| at);
    let beginning = boundaries().take_while(|at| length(&text[..*at]) <= kept.div_ceil(2)).last();
    let end = boundaries().rev().take_while(|at| length(&text[*at..]) <= kept / 2).last();
    format!("{}…{}", &text[..beginning.unwrap_or(0)], &text[end.unwrap_or(text.len())..])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::{Cell, Column, Width};

    /// The table of a group with one member.
    fn offsets(topic: &str) -> Table {
        let width = Width::AtLeast(15);
        let lag = Cell::of(1234).mark(Style::Warning, true);
        Table {
            layout: Layout::HEADED,
            columns: vec![
                Column::new("group", "GROUP", width),
                Column::new("topic", "TOPIC", width),
                Column::new("offset", "CURRENT-OFFSET", width),
                Column::new("end", "LOG-END-OFFSET", width),
                Column::new("lag", "LAG", width),
                Column::of_ids("member", "CONSUMER-ID", width),
                Column::new("host", "HOST", width),
            ],
            rows: vec![vec![
                Cell::of("readers"),
                Cell::of(topic),
                Cell::of(1_000_000),
                Cell::of(1_001_234),
                lag,
                Cell::of("console-consumer-b6fd6a52-9c7c-4f0e-a8b1-7a2d0f5c3e91"),
                Cell::of("/127.0.0.1"),
            ]],
        }
    }

    #[test]
    fn columns_are_as_wide_as_what_they_hold_if_there_is_room() {
        let expected = "
GROUP    TOPIC   CURRENT-OFFSET  LOG-END-OFFSET  LAG   \
CONSUMER-ID                                            HOST
readers  orders  1000000         1001234         1234  \
console-consumer-b6fd6a52-9c7c-4f0e-a8b1-7a2d0f5c3e91  /127.0.0.1
";
        assert_eq!(render(&offsets("orders"), 200, false), expected);
    }

    #[test]
    fn headings_take_two_lines_and_ids_are_shortened_where_there_is_less() {
        let expected = "
                 CURRENT-  LOG-END-        CONSUMER-
GROUP    TOPIC   OFFSET    OFFSET    LAG   ID                         HOST
readers  orders  1000000   1001234   1234  console-consu…2d0f5c3e91  /127.0.0.1
";
        let narrow = render(&offsets("orders"), 80, false);
        assert_eq!(narrow.lines().nth(1), expected.lines().nth(1));
        assert!(narrow.lines().all(|line| length(line) <= 80), "{narrow}");
        assert!(narrow.contains("  1234  console-con"), "{narrow}");
        assert!(narrow.ends_with("  /127.0.0.1\n"), "{narrow}");
    }

    #[test]
    fn what_has_no_room_at_all_is_named() {
        let narrow = render(&offsets("payments-of-the-last-quarter"), 62, false);
        let expected = "(no room for HOST: a wider terminal or --output json shows more)";
        assert_eq!(narrow.lines().last(), Some(expected), "{narrow}");
        let row = narrow.lines().nth(3).unwrap();
        assert!(length(row) <= 62 && row.contains("  1001234   1234  "), "{row}");
    }

    #[test]
    fn essential_columns_stay_whole_while_others_can_go() {
        let mut table = offsets("payments-of-the-last-quarter");
        for at in [1, 6] {
            table.columns[at] = table.columns[at].essential();
        }
        let narrow = render(&table, 62, false);
        let row = "readers  payments-of-the-last-quarter  1000000   /127.0.0.1";
        assert_eq!(narrow.lines().nth(3), Some(row), "{narrow}");
        assert!(narrow.contains("(no room for LOG-END-OFFSET, LAG, CONSUMER-ID: "), "{narrow}");
    }

    #[test]
    fn what_needs_attention_is_colored_and_headings_are_bold() {
        let colored = render(&offsets("orders"), 200, true);
        assert!(colored.contains("\x1b[1mTOPIC\x1b[0m   "), "{colored:?}");
        assert!(colored.contains("  \x1b[33m1234\x1b[0m  "), "{colored:?}");
    }

    #[test]
    fn names_in_each_cell_go_above_the_rows_where_there_is_no_room() {
        let row = |partition, leader: &str| {
            let leader = Cell::of(leader).mark(Style::Failure, leader == "none");
            vec![Cell::of("t"), Cell::of(partition), leader]
        };
        let mut table = Table {
            layout: Layout::Labelled { before: "\t", separator: "\t", wraps: false },
            columns: vec![
                Column::text_only("Topic", Width::Fixed(0)),
                Column::text_only("Partition", Width::Fixed(0)),
                Column::text_only("Leader", Width::Fixed(0)),
            ],
            rows: vec![row(9, "none"), row(10, "1")],
        };
        let labeled =
            "  Topic: t  Partition: 9   Leader: none\n  Topic: t  Partition: 10  Leader: 1\n";
        assert_eq!(render(&table, 80, false), labeled);
        let headed =
            "  Topic  Partition  Leader\n  t      9          none\n  t      10         1\n";
        assert_eq!(render(&table, 30, false), headed);
        table.layout = Layout::Labelled { before: "\t", separator: "\t", wraps: true };
        assert_eq!(render(&table, 30, false), labeled);
    }

    #[test]
    fn a_chinese_character_takes_two_columns() {
        assert_eq!(length("订单a"), 5);
        assert_eq!(shorten("订单处理服务", 8), "订单…务");
    }
}
