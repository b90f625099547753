//! The bar chart of the overview, as SVG.

use std::fmt::Write as _;

use anyhow::Result;

const BAR_LEFT: f64 = 250.0;
const BAR_WIDTH_MAX: f64 = 360.0;
const ROW_HEIGHT: f64 = 28.0;
const TOP: f64 = 40.0;

/// A bar for each label and share, in front of a grey bar of 100 %. Labels must be valid XML text.
pub(super) fn shares(bars: &[(&str, f64)]) -> Result<String> {
    let whole = BAR_WIDTH_MAX / bars.iter().map(|bar| bar.1).fold(1.0, f64::max);
    let height = TOP + ROW_HEIGHT * bars.len() as f64;
    let mut svg = format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 660 {height}" font-size="13"
font-family="sans-serif"><rect width="660" height="{height}" fill="white"/>
<text x="12" y="24" font-size="15">Klamm (orange) relative to Apache (grey); lower is better</text>
"#
    );
    for (index, (label, share)) in bars.iter().enumerate() {
        let y = TOP + ROW_HEIGHT * index as f64;
        let (width, percent) = (whole * share, 100.0 * share);
        writeln!(
            svg,
            r##"<g transform="translate({BAR_LEFT} {y})">
<text x="-8" y="15" text-anchor="end">{label}</text>
<rect width="{whole:.1}" height="20" fill="#dde4ec"/>
<rect width="{width:.1}" height="20" fill="#e08a2c"/>
<text x="{width:.1}" dx="6" y="15">{percent:.0} %</text></g>"##
        )?;
    }
    Ok(svg + "</svg>\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bars_are_proportional_and_the_longest_fits() {
        let svg = shares(&[("less", 0.5), ("more", 2.0)]).unwrap();
        for part in ["width=\"90.0\"", "width=\"180.0\"", "width=\"360.0\"", ">50 %<", ">200 %<"] {
            assert!(svg.contains(part), "{part}: {svg}");
        }
    }
}
