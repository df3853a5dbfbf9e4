//! Protection: if too few instances of a service are healthy, clients receive all instances as healthy. Otherwise the
//! few healthy ones would get the whole load and fail, too (protocol/semantics.md section 3, "Protection threshold").

use super::digest::Digest;
use super::model::Instance;
use super::publication::Entry;

/// An instance in a response: as its publisher registered it, or modified for this response.
#[derive(Debug)]
pub(super) enum ResponseInstance<'a> {
    Original(&'a Entry),
    Modified(Box<Entry>),
}

impl ResponseInstance<'_> {
    pub(super) fn modified(digest: Digest, instance: Instance) -> Self {
        Self::Modified(Box::new(Entry { instance, digest }))
    }

    pub(super) fn instance(&self) -> &Instance {
        match self {
            Self::Original(entry) => &entry.instance,
            Self::Modified(entry) => &entry.instance,
        }
    }

    /// Return the digest, which is equal for equal instances. Protection does not change it.
    pub(super) fn digest(&self) -> Digest {
        match self {
            Self::Original(entry) => entry.digest,
            Self::Modified(entry) => entry.digest,
        }
    }
}

/// Return whether the ratio of healthy instances is at or below the threshold. Like Nacos, this divides and compares in
/// single precision, and it returns false for an empty list.
pub(super) fn is_reached(healthy: usize, total: usize, threshold: f64) -> bool {
    total > 0 && healthy as f32 / total as f32 <= threshold as f32
}

/// Set all instances to healthy if the protection threshold is reached. Return whether it is. Only services with
/// metadata from operators have a threshold.
pub(super) fn protect(entries: &mut [ResponseInstance<'_>], threshold: Option<f64>) -> bool {
    let Some(threshold) = threshold else { return false };
    let healthy = entries.iter().filter(|shown| shown.instance().healthy).count();
    if !is_reached(healthy, entries.len(), threshold) {
        return false;
    }
    for shown in entries.iter_mut().filter(|shown| !shown.instance().healthy) {
        *shown = ResponseInstance::modified(shown.digest(), Instance { healthy: true, ..shown.instance().clone() });
    }
    true
}

#[cfg(test)]
mod tests {
    use super::is_reached;

    #[test]
    fn equal_ratio_reaches_the_threshold() {
        for (healthy, total, threshold, expected) in [
            (0, 0, 1.0, false),
            (0, 3, 0.0, true),
            (1, 3, 0.0, false),
            (1, 2, 0.5, true),
            (2, 3, 0.5, false),
            // Not equal in double precision.
            (1, 3, f64::from(1.0_f32 / 3.0), true),
            (3, 10, 0.3, true),
            (7, 10, 0.7, true),
            (3, 3, 1.0, true),
        ] {
            assert_eq!(is_reached(healthy, total, threshold), expected, "{healthy} of {total} at {threshold}");
        }
    }
}
