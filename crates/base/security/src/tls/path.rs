//! Finds and validates a path from a peer's certificate to a trusted root, by the rules of Java's
//! PKIX trust manager. A path begins with the peer's certificate.
//!
//! Not the job of this module: deciding about the peer's own certificate and its host name.
//!
//! Invariants, for every path:
//! - Each certificate is signed by the next. Signatures are checked first, from the root downwards,
//!   so a forged chain costs little.
//! - Every issuer is a CA that may sign certificates. A pinned server certificate issues nothing.
//! - Every intermediate is valid now, and allows the purpose and the length of the path.
//! - Name constraints and policy constraints hold. Those that cannot be applied reject the path.

use super::{Certificate, Purpose, Rejection, Timestamp, policies};

/// Java's limit on the intermediates of a chain that is out of order.
const SEARCHED_INTERMEDIATES_MAX: usize = 5;
/// Bounds the work for a hostile chain whose certificates all have the same name.
const SEARCHED_PATHS_MAX: usize = 32;

type Path<'a> = Vec<&'a Certificate>;

/// Returns a valid path that ends with its root. `chain` is not empty.
pub(super) fn find<'a>(
    chain: &'a [Certificate],
    trusted: &'a [Certificate],
    purpose: Purpose,
    now: Timestamp,
) -> Result<Path<'a>, Rejection> {
    let roots: Vec<&Certificate> = trusted.iter().filter(|it| is_root(it)).collect();
    let sent = path_as_sent(chain, &roots);
    let is_searched = sent.is_none();
    let mut rejection = None;
    for start in sent.map_or_else(|| search(chain), |sent| vec![sent.iter().collect()]) {
        let top = start[start.len() - 1];
        for root in roots.iter().copied().filter(|root| top.names_issuer(root)) {
            let path: Path<'a> = start.iter().copied().chain([root]).collect();
            if !path.windows(2).rev().all(|pair| pair[0].is_signed_by(pair[1])) {
                continue;
            }
            // Java checks the dates of a root only while it searches.
            let dates = if is_searched { check_issuer_dates(root, now) } else { Ok(()) };
            match dates.and_then(|()| check_key_id(top, root)).and(check(&path, purpose, now)) {
                Ok(()) => return Ok(path),
                Err(reason) => rejection = rejection.or(Some(reason)),
            }
        }
    }
    Err(rejection.unwrap_or_else(|| explain_missing_path(chain)))
}

/// The chain up to a root, if it is in order. Java then tries no other path.
fn path_as_sent<'a>(chain: &'a [Certificate], roots: &[&Certificate]) -> Option<&'a [Certificate]> {
    for (index, pair) in chain.windows(2).enumerate() {
        let (below, issuer) = (&pair[0], &pair[1]);
        if !below.names_issuer(issuer) {
            return None;
        }
        if roots.iter().any(|it| below.names_issuer(it) && it.public_key == issuer.public_key) {
            return Some(&chain[..=index]);
        }
    }
    let last = chain.last()?;
    roots.iter().any(|root| last.names_issuer(root)).then_some(chain)
}

/// The paths that the names in the chain suggest, shortest first and without a root.
fn search(chain: &[Certificate]) -> Vec<Path<'_>> {
    let mut paths = vec![vec![&chain[0]]];
    for index in 0..SEARCHED_PATHS_MAX {
        let path = paths.get(index).filter(|path| path.len() <= SEARCHED_INTERMEDIATES_MAX);
        let Some(path) = path.cloned() else { break };
        let top = path[path.len() - 1];
        for issuer in chain.iter().filter(|it| top.names_issuer(it) && !path.contains(it)) {
            paths.push(path.iter().copied().chain([issuer]).collect());
        }
    }
    paths.truncate(SEARCHED_PATHS_MAX);
    paths
}

/// Whether a trusted certificate may issue others. Version 1 cannot say so, and counts as a CA if
/// it is self-issued.
fn is_root(certificate: &Certificate) -> bool {
    let is_old_root = certificate.is_version_1 && certificate.is_self_issued();
    (certificate.extensions.is_ca || is_old_root)
        && certificate.is_consistent
        && !certificate.extensions.forbids_issuing
}

/// Checks a path whose signatures are valid. Of the root, only the name constraints count.
fn check(path: &[&Certificate], purpose: Purpose, now: Timestamp) -> Result<(), Rejection> {
    let root_index = path.len() - 1;
    for (index, issuer) in path.iter().enumerate().skip(1) {
        // With a self-issued certificate a CA changes its key; no constraint applies to it.
        let intermediates = path[1..index].iter().filter(|it| !it.is_self_issued());
        if index < root_index {
            check_intermediate(issuer, intermediates.clone().count(), purpose)?;
            check_issuer_dates(issuer, now)?;
        }
        let constraints = &issuer.extensions.name_constraints;
        let mut below = intermediates.chain(&path[..1]);
        if !below.all(|it| constraints.permit(&it.names, index == root_index)) {
            return Err(Rejection::OutsideConstraints(issuer.subject.clone()));
        }
    }
    let below_root: Vec<_> = path[..root_index].iter().map(|it| &it.extensions.policies).collect();
    if !policies::are_satisfied(&below_root) {
        return Err(Rejection::Other(
            "it lacks a certificate policy that a CA requires".to_owned(),
        ));
    }
    Ok(())
}

/// Checks an issuer that has `depth` intermediates below it.
fn check_intermediate(
    issuer: &Certificate,
    depth: usize,
    purpose: Purpose,
) -> Result<(), Rejection> {
    let extensions = &issuer.extensions;
    if !issuer.is_consistent
        || !extensions.is_ca
        || extensions.forbids_issuing
        || extensions.has_unknown_critical
        || extensions.forbidden_purposes.contains(&purpose)
        || extensions.path_length_max.is_some_and(|max| depth > max as usize)
    {
        return Err(Rejection::UnfitIssuer(issuer.subject.clone()));
    }
    Ok(())
}

pub(super) fn check_dates(certificate: &Certificate, now: Timestamp) -> Result<(), Rejection> {
    if now < certificate.not_before {
        return Err(Rejection::NotYetValid(certificate.not_before));
    }
    if now > certificate.not_after {
        return Err(Rejection::Expired(certificate.not_after));
    }
    Ok(())
}

fn check_issuer_dates(issuer: &Certificate, now: Timestamp) -> Result<(), Rejection> {
    let subject = &issuer.subject;
    check_dates(issuer, now).map_err(|it| Rejection::Other(format!("its CA {subject:?} {it}")))
}

/// Checks that the authority key identifier of the certificate below the root is the root's.
fn check_key_id(top: &Certificate, root: &Certificate) -> Result<(), Rejection> {
    let named = &top.extensions;
    let ids = named.issuer_key_id.as_ref().zip(root.extensions.key_id.as_ref());
    let serial = named.issuer_serial.as_ref().filter(|_| !root.is_version_1);
    if ids.is_some_and(|(wanted, id)| wanted != id) || serial.is_some_and(|it| *it != root.serial) {
        return Err(Rejection::Other(format!(
            "its authority key identifier does not match the trusted certificate of {:?}",
            root.subject
        )));
    }
    Ok(())
}

fn explain_missing_path(chain: &[Certificate]) -> Rejection {
    if chain.iter().any(|it| !it.is_self_issued() && it.signature_algorithms().next().is_none()) {
        let reason = "a signature algorithm in its chain is not supported; examples are SHA-1, and \
                      RSA-PSS whose salt is longer than its digest";
        return Rejection::Other(reason.to_owned());
    }
    Rejection::UnknownIssuer(chain[0].issuer.clone())
}
