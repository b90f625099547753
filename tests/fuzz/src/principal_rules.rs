//! Rules and a distinguished name or a Kerberos principal, separated by a line break. No input
//! panics.

use security::sasl::kerberos::ShortNameRules;
use security::tls::PrincipalMapping;

pub fn run(input: &[u8]) {
    let text = crate::utf8_prefix(input);
    let (rules, name) = text.rsplit_once('\n').unwrap_or((text, ""));
    let _ = PrincipalMapping::parse(rules).map(|rules| rules.principal(name));
    let _ = ShortNameRules::parse(rules).map(|rules| rules.short_name(name, "A.B"));
}
