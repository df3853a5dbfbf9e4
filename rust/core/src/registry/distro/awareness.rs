//! Stops expiry on a node that cannot know whether clients are alive.
//!
//! A node that was paused or cut off has missed heartbeats and registrations that other nodes have received. The caller
//! reports every second whether this node is current. A missing report reveals a pause to the thread that runs first
//! after it, before the caller itself has noticed anything.

use super::super::Registry;

/// For how long after a pause a closed connection is taken as a result of the pause.
const RESUMED_MS: u64 = 3_000;
/// The scans of a current node remove a record sooner than this after its deadline.
const OVERDUE_MS: u64 = 2_000;

/// The last report, and the last pause. A node without reports is always current.
#[derive(Debug)]
pub(super) struct Awareness {
    is_current: bool,
    /// When the last reason ended why clients could not deliver their heartbeats here.
    excused_ms: Option<u64>,
    reported_ms: u64,
    valid_ms: u64,
    /// When the last pause began and ended.
    pause: Option<(u64, u64)>,
    /// A majority may be waiting for the heartbeats that this node receives.
    diverts_beats: bool,
}

impl Default for Awareness {
    fn default() -> Self {
        Self {
            is_current: true,
            excused_ms: None,
            reported_ms: 0,
            valid_ms: u64::MAX,
            pause: None,
            diverts_beats: false,
        }
    }
}

impl Awareness {
    /// Return whether this node may conclude from silence that a client is gone.
    pub(super) fn is_current(&self, now_ms: u64) -> bool {
        self.is_current && !self.is_report_missing(now_ms)
    }

    /// Return when a pause began that has just ended.
    pub(super) fn paused_since_ms(&self, now_ms: u64) -> Option<u64> {
        if self.is_report_missing(now_ms) {
            return Some(self.reported_ms);
        }
        let (began_ms, ended_ms) = self.pause?;
        (now_ms.saturating_sub(ended_ms) < RESUMED_MS).then_some(began_ms)
    }

    /// Return a time within the pause that began at `began_ms`. Whatever arrived during the pause was read after it.
    pub(super) fn within_pause_ms(&self, began_ms: u64) -> u64 {
        began_ms.saturating_add(self.valid_ms)
    }

    /// Adjust times after the wall clock was set forward by `by_ms`, or back if negative.
    pub(super) fn clock_stepped(&mut self, by_ms: i64) {
        let shift = |time_ms: u64| time_ms.saturating_add_signed(by_ms);
        self.reported_ms = shift(self.reported_ms);
        self.excused_ms = self.excused_ms.map(shift);
        self.pause = self.pause.map(|(began_ms, ended_ms)| (shift(began_ms), shift(ended_ms)));
    }

    pub(super) fn is_report_missing(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.reported_ms) > self.valid_ms
    }
}

impl Registry {
    /// Report that this node runs, and whether it knows the records of a majority of the members. Without a new report
    /// within `valid_ms`, the node counts as paused.
    pub fn distro_report_state(&mut self, is_current: bool, now_ms: u64, valid_ms: u64) {
        let Some(awareness) = self.distro.as_deref_mut().map(|distro| &mut distro.awareness) else { return };
        let pause = awareness.is_report_missing(now_ms).then_some((awareness.reported_ms, now_ms));
        let excused_ms = match pause {
            // A node without others has nobody to catch up with. Its clients get their responses only now.
            Some(_) if is_current => Some(now_ms.saturating_add(self.client_timing.beat_interval_ms)),
            _ if is_current && !awareness.is_current => Some(now_ms),
            _ => awareness.excused_ms,
        };
        let pause = pause.or(awareness.pause);
        *awareness = Awareness { is_current, excused_ms, reported_ms: now_ms, valid_ms, pause, ..*awareness };
    }

    /// Do not count missing heartbeats until two heartbeat intervals after `now_ms`. A client that gets its response
    /// now sends the next heartbeat only after one interval.
    pub fn distro_excuse_beats(&mut self, now_ms: u64) {
        if let Some(distro) = &mut self.distro {
            distro.awareness.excused_ms = Some(now_ms.saturating_add(self.client_timing.beat_interval_ms));
        }
    }

    /// Set whether this node is cut off from members that may be a majority. See `diverts_beat`.
    pub fn distro_divert_beats(&mut self, diverts_beats: bool) {
        if let Some(distro) = &mut self.distro {
            distro.awareness.diverts_beats = diverts_beats;
        }
    }

    /// Return whether some heartbeats must be refused.
    pub(in super::super) fn diverts_beats(&self) -> bool {
        self.distro.as_deref().is_some_and(|distro| distro.awareness.diverts_beats)
    }

    /// Return whether records of this node would have expired if it had been current.
    pub fn distro_has_overdue(&self, now_ms: u64) -> bool {
        let moment_ms = now_ms.saturating_sub(OVERDUE_MS);
        self.beats.has_due_before(moment_ms)
            || self.distro.as_deref().is_some_and(|distro| distro.moves.has_due_before(moment_ms))
    }

    /// Return whether this node may conclude from silence that a client or an instance is gone.
    pub(in super::super) fn is_current(&self, now_ms: u64) -> bool {
        self.distro.as_deref().is_none_or(|distro| distro.awareness.is_current(now_ms))
    }

    /// Return whether missing heartbeats count. A node that has just caught up waits for the next round of them: it may
    /// have taken over addresses whose later heartbeats went to the majority.
    pub(in super::super) fn counts_missing_beats(&self, now_ms: u64) -> bool {
        let excused_ms = self.distro.as_deref().and_then(|distro| distro.awareness.excused_ms);
        let has_waited = |since_ms: u64| now_ms.saturating_sub(since_ms) >= self.client_timing.beat_interval_ms;
        self.is_current(now_ms) && excused_ms.is_none_or(has_waited)
    }

    /// Return whether the last report said that this node is cut off or catching up.
    pub(in super::super) fn is_behind(&self) -> bool {
        self.distro.as_deref().is_some_and(|distro| !distro.awareness.is_current)
    }
}
