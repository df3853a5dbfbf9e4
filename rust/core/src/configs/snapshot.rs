//! Encoding of configs with their history. Listeners are not included, because clients send their keys again.

use super::finished::select_served;
use super::gray::Grays;
use super::history::{Events, History, may_have_old_events};
use super::pages::Pages;
use super::patch::Patch;
use super::{
    ATTRIBUTES, Change, Config, ConfigKey, Configs, Entry, Event, Filling, Finished, Gray, GraySpec, Md5, Removal,
    Rule, SnapshotError, StoredConfig,
};
use crate::registry::Content;
use crate::registry::binary::Write;
use crate::registry::binary_stream::{Counter, Pieces, StreamReader};
use crate::replication::DigestWriter;
use bytes::Bytes;
use std::collections::VecDeque;
use std::io::Read;
use std::sync::Arc;

/// Size of the start of the encoding: header, two ids, a count.
const HEAD_BYTES: usize = 4 + 8 + 8 + 4;
/// Minimum size of an encoded key: lengths of three names, a count of events, flags.
const KEY_BYTES_MIN: usize = 3 * 4 + 4 + 1;
/// Minimum size of an encoded event: id, kind, and a repeated version.
const EVENT_BYTES_MIN: usize = 8 + 1 + 1;

/// Largest restored content whose md5 is computed at its first use. That delays a request by some microseconds, whereas
/// hashing all contents would delay the start.
const LAZY_MD5_BYTES_MAX: usize = 4096;

const INSERTED: u8 = 0;
const UPDATED: u8 = 1;
const REMOVED: u8 = 2;
/// Added to one of the kinds above if the event belongs to a gray release, whose name and rule follow.
const OF_GRAY: u8 = 3;
/// Flag in the kind of an event: its message follows. Events without one are encoded as in 0.1.0.
const WITH_MESSAGE: u8 = 0x80;

/// Flags for the data that follows the history of a key.
const HAS_CONFIG: u8 = 1;
const HAS_GRAYS: u8 = 2;
/// Minimum size of an encoded gray release: lengths of name, kind and rule, priority, a version.
const GRAY_BYTES_MIN: usize = 3 * 4 + 4 + 1;

const SAME_VERSION: u8 = 0;
const SAME_CONTENT: u8 = 1;
const NEW_VERSION: u8 = 2;
/// The md5, the length and the patch of a content follow.
const PACKED_VERSION: u8 = 3;
/// Flag in one of the three kinds above. If the version is a current one, its finished content follows it.
const IS_TEMPLATE: u8 = 0x80;

impl Configs {
    /// Return a copy of all configs and their history that can be encoded while the store changes.
    pub fn freeze(&self) -> FrozenConfigs {
        let History { last_id, is_lasting, scanned_to_id, .. } = self.history;
        FrozenConfigs { last_id, is_lasting, scanned_to_id, entries: self.entries.clone() }
    }

    /// Append all configs with their history in key order.
    pub fn encode(&self, out: &mut Vec<u8>) {
        self.freeze().encode(out);
    }

    /// Replace all configs and their history by those of a snapshot, and return the number of configs. Listeners stay.
    ///
    /// # Errors
    /// The bytes are not a valid snapshot. Nothing has changed then.
    pub fn restore(&mut self, mut bytes: &[u8]) -> Result<usize, SnapshotError> {
        self.replace(DecodedConfigs::decode(bytes.len(), &mut bytes)?);
        Ok(self.len())
    }

    /// Install decoded configs. This is the second part of [`restore`](Self::restore) and cannot fail.
    pub(crate) fn replace(&mut self, configs: DecodedConfigs) -> Replaced {
        let mut before: Vec<ReplacedEntry> = Vec::new();
        for (id, entry) in self.entries.iter_mut().filter(|(_, entry)| entry.has_data()) {
            entry.has_old_events = false;
            let (config, finished) = (entry.config.take(), entry.finished.take());
            let served = config.and_then(|config| select_served(&config, finished.as_ref()).cloned());
            before.push((id, served, entry.grays.take(), entry.history.take()));
        }
        self.counts.clear();
        self.gray_count = 0;
        let count = configs.entries.len();
        self.index.reserve(count.saturating_sub(self.index.len()), |(hash, _)| *hash);
        let (mut ids, mut order) = (Vec::with_capacity(count), Vec::with_capacity(count));
        let mut old_entries_count = 0;
        for decoded in configs.entries {
            let id = self.find(decoded.key.parts()).unwrap_or_else(|| self.insert(decoded.key.clone()));
            ids.push(id);
            self.gray_count += decoded.grays.as_ref().map_or(0, |grays| grays.len());
            old_entries_count += usize::from(decoded.has_old_events);
            if decoded.config.is_some() {
                order.push((decoded.key.clone(), id));
                self.counts.add(&decoded.key);
            }
            self.entries[id] = decoded;
        }
        // Keys and events are sorted, so each map is built in one pass.
        self.order = order.into_iter().collect();
        self.watches.forget_matches();
        self.history = History {
            last_id: configs.last_id,
            is_lasting: configs.is_lasting,
            scanned_to_id: configs.scanned_to_id,
            index: configs.events.into_iter().map(|(event_id, at)| (event_id, ids[at])).collect(),
            bytes: configs.history_bytes,
            bytes_max: self.history.bytes_max,
            old_entries_count,
        };
        let changed = self.changed_keys(&before);
        before.iter().for_each(|(id, ..)| self.remove_if_unused(*id));
        Replaced { changed, before }
    }

    /// Return the keys whose content or gray releases differ from `before`, which is sorted by entry number.
    fn changed_keys(&self, before: &[ReplacedEntry]) -> Vec<ConfigKey> {
        let mut before = before.iter().peekable();
        let mut changed = Vec::new();
        for (id, entry) in self.entries.iter() {
            let (old, old_grays) = match before.next_if(|(old_id, ..)| *old_id == id) {
                Some((_, config, grays, _)) => (config.as_ref(), grays.as_ref()),
                None => (None, None),
            };
            let new = entry.config.as_ref().and_then(|config| select_served(config, entry.finished.as_ref()));
            if old.map(|old| &old.content) != new.map(|new| &new.content) || old_grays != entry.grays.as_ref() {
                changed.push(entry.key.clone());
            }
        }
        changed
    }
}

/// Result of a restoration.
#[derive(Debug)]
pub struct Replaced {
    /// Keys whose content or gray releases changed.
    pub changed: Vec<ConfigKey>,
    /// The replaced data. Freeing many configs takes long, so the caller drops it after it has released the store.
    pub before: Vec<ReplacedEntry>,
}

/// Replaced data of one entry: number, the config that clients got, gray releases and history.
type ReplacedEntry = (u32, Option<Arc<StoredConfig>>, Option<Grays>, Option<Events>);

/// Size of configs with their history.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Size {
    /// Length of their encoding.
    pub bytes: usize,
    /// Number of keys, events and gray releases.
    pub items_count: usize,
}

impl std::ops::AddAssign for Size {
    fn add_assign(&mut self, other: Self) {
        self.bytes += other.bytes;
        self.items_count += other.items_count;
    }
}

/// Decoded configs of a snapshot that are not in a store yet.
#[derive(Debug)]
pub struct DecodedConfigs {
    last_id: u64,
    is_lasting: bool,
    scanned_to_id: u64,
    entries: Vec<Entry>,
    /// The id of each event with the position of its entry, sorted by id.
    events: Vec<(u64, usize)>,
    history_bytes: usize,
}

/// All configs with their history at one moment.
#[derive(Debug, Clone)]
pub struct FrozenConfigs {
    last_id: u64,
    is_lasting: bool,
    scanned_to_id: u64,
    entries: Pages<Entry>,
}

impl FrozenConfigs {
    /// Append all configs with their history in key order.
    pub fn encode(&self, out: &mut Vec<u8>) {
        self.clone().into_pieces().for_each(|piece| out.extend_from_slice(&piece));
    }

    /// Return the bytes of `encode` in pieces, which are made on demand.
    pub fn into_pieces(self) -> impl Iterator<Item = Bytes> + Send {
        let mut kept: Vec<_> = self.entries.iter().filter(|(_, entry)| entry.has_data()).collect();
        kept.sort_unstable_by_key(|(_, entry)| entry.key.parts());
        let mut ids = kept.iter().map(|(id, _)| *id).collect::<Vec<_>>().into_iter().peekable();
        let content = if self.is_lasting { Content::PackedConfigs } else { Content::Configs };
        let mut head = content.header().to_vec();
        head.put_u64(self.last_id);
        head.put_u64(self.scanned_to_id);
        head.put_count(ids.len());
        let mut written_count = 0;
        let next_pieces = move || {
            ids.peek()?;
            let mut pieces = Pieces::default();
            while !pieces.has_enough()
                && let Some(&id) = ids.peek()
            {
                if encode_part(&mut pieces, &self.entries[id], &mut written_count) {
                    written_count = 0;
                    ids.next();
                }
            }
            Some(pieces.finish())
        };
        std::iter::once(head.into()).chain(std::iter::from_fn(next_pieces).flatten())
    }

    /// Return a digest of everything that `encode` writes, without sorting or copying it. How the versions are packed
    /// has no effect on it.
    pub fn digest(&self) -> u128 {
        let of_entry = |entry| {
            let mut writer = DigestWriter::default();
            VersionWriter { out: &mut writer, last: None, has_only_md5s: self.is_lasting }.put_entry(entry, 0);
            writer.finish()
        };
        let mut writer = DigestWriter::default();
        writer.put_u64(self.last_id);
        writer.put_u64(self.scanned_to_id);
        self.kept().map(of_entry).fold(writer.finish(), u128::wrapping_add)
    }

    /// Return the whole size, and the size without the events that may give way.
    pub fn measure(&self) -> (Size, Size) {
        let empty = Size { bytes: HEAD_BYTES, items_count: 0 };
        let (mut whole, mut lasting) = (empty, empty);
        for entry in self.kept() {
            let events_count = entry.events().len();
            let grays_count = entry.grays.as_ref().map_or(0, |grays| grays.len());
            let measure = |skipped_count| {
                let mut counter = Counter::default();
                encode_entry(&mut counter, entry, skipped_count);
                Size { bytes: counter.0, items_count: 1 + events_count - skipped_count + grays_count }
            };
            let size = measure(0);
            whole += size;
            match entry.count_evictable(self.is_lasting) {
                _ if entry.config.is_none() && grays_count == 0 => {}
                0 => lasting += size,
                evictable_count => lasting += measure(evictable_count),
            }
        }
        (whole, lasting)
    }

    pub(super) fn kept(&self) -> impl Iterator<Item = &Entry> {
        self.entries.iter().map(|(_, entry)| entry).filter(|entry| entry.has_data())
    }
}

/// Write an entry without its first `skipped_count` events.
fn encode_entry(out: &mut impl Write, entry: &Entry, skipped_count: usize) {
    VersionWriter { out, last: None, has_only_md5s: false }.put_entry(entry, skipped_count);
}

/// Continue an entry after `written_count` events until a piece is complete, and return whether the entry has ended.
/// The history of a single key can be most of the stored data.
fn encode_part(out: &mut Pieces, entry: &Entry, written_count: &mut usize) -> bool {
    let events = entry.events();
    let mut writer = VersionWriter { out, last: None, has_only_md5s: false };
    match events.range(..*written_count).next_back() {
        Some(written) => writer.last = written.change.versions().next_back().map(Arc::as_ref),
        None => writer.put_head(&entry.key, events.len()),
    }
    for event in events.range(*written_count..) {
        writer.put_event(event);
        *written_count += 1;
        if writer.out.has_enough() {
            return false;
        }
    }
    writer.put_tail(entry);
    true
}

/// Writes the versions of one config. A version equal to the previous one is written as a reference.
struct VersionWriter<'a, W> {
    out: &'a mut W,
    last: Option<&'a StoredConfig>,
    /// Whether the md5 stands for each content of the history, as in a digest.
    has_only_md5s: bool,
}

impl<'a, W: Write> VersionWriter<'a, W> {
    fn put_entry(mut self, entry: &'a Entry, skipped_count: usize) {
        let events = entry.events().range(skipped_count..);
        self.put_head(&entry.key, events.len());
        events.for_each(|event| self.put_event(event));
        self.put_tail(entry);
    }

    fn put_head(&mut self, key: &ConfigKey, events_count: usize) {
        for text in [key.namespace(), key.group(), key.name()] {
            self.out.put_bytes(text.as_bytes());
        }
        self.out.put_count(events_count);
    }

    fn put_tail(&mut self, entry: &'a Entry) {
        let Entry { config, finished, grays, .. } = entry;
        let has_config = if config.is_some() { HAS_CONFIG } else { 0 };
        self.out.put_u8(has_config | if grays.is_some() { HAS_GRAYS } else { 0 });
        config.iter().for_each(|config| self.put_current(config, finished.as_deref()));
        grays.iter().for_each(|grays| self.put_grays(grays));
    }

    fn put_event(&mut self, event: &'a Event) {
        let Event { id, change, gray, message } = event;
        self.out.put_u64(*id);
        let kind = match change {
            Change::Inserted(_) => INSERTED,
            Change::Updated(..) => UPDATED,
            Change::Removed(..) => REMOVED,
        };
        let kind = kind + if gray.is_some() { OF_GRAY } else { 0 };
        self.out.put_u8(kind | if message.is_some() { WITH_MESSAGE } else { 0 });
        message.iter().for_each(|message| self.out.put_bytes(message.as_bytes()));
        gray.iter().for_each(|spec| encode_spec(self.out, spec));
        change.versions().for_each(|version| self.put_old(version));
        if let Change::Removed(_, by) = change {
            self.out.put_optional(by.source_user.as_deref());
            self.out.put_optional(by.source_ip.as_deref());
            self.out.put_u64(by.stamped_ms);
        }
    }

    fn put_old(&mut self, config: &'a StoredConfig) {
        if !self.has_only_md5s {
            return self.put(config);
        }
        self.out.put_u8(config.is_template.into());
        self.out.put_bytes(config.md5().as_bytes());
        encode_attributes(self.out, config);
        self.out.put_u64(config.id());
    }

    fn put_grays(&mut self, grays: &'a [Gray]) {
        self.out.put_count(grays.len());
        for Gray { spec, version, finished } in grays {
            encode_spec(self.out, spec);
            self.put_current(version, finished.as_deref());
        }
    }

    fn put_current(&mut self, config: &'a StoredConfig, finished: Option<&Finished>) {
        self.put(config);
        if config.is_template {
            self.out.put_u8(finished.is_some().into());
        }
        if let Some(Finished { config, references }) = finished {
            self.out.put_shared(&config.content);
            self.out.put_u64(config.modified_ms);
            self.out.put_count(references.len());
            references.iter().for_each(|reference| self.out.put_bytes(reference.as_bytes()));
        }
    }

    /// Write a version. Compare versions by value, because nodes differ in the versions that they share in memory, but
    /// must write the same bytes.
    fn put(&mut self, config: &'a StoredConfig) {
        let kind = match self.last {
            Some(last) if last.is_same_as(config) => SAME_VERSION,
            Some(last) if last.has_content_of(config) => SAME_CONTENT,
            _ if config.is_packed() => PACKED_VERSION,
            _ => NEW_VERSION,
        };
        self.out.put_u8(kind | if config.is_template && kind != SAME_VERSION { IS_TEMPLATE } else { 0 });
        if kind == NEW_VERSION {
            self.out.put_shared(&config.content);
        }
        if let (PACKED_VERSION, Some(patch)) = (kind, config.patch()) {
            self.out.put_bytes(config.md5().as_bytes());
            self.out.put_count(patch.length);
            self.out.put_bytes(&patch.bytes);
        }
        if kind != SAME_VERSION {
            encode_attributes(self.out, config);
            self.out.put_u64(config.id());
        }
        self.last = Some(config);
    }
}

fn encode_spec(out: &mut impl Write, spec: &GraySpec) {
    for text in [&*spec.name, spec.rule.kind(), spec.rule.text()] {
        out.put_bytes(text.as_bytes());
    }
    out.put_u32(spec.priority);
}

fn encode_attributes(out: &mut impl Write, config: &Config) {
    for text in [&config.kind, &config.encrypted_data_key, &config.app_name] {
        out.put_bytes(text.as_bytes());
    }
    for attribute in &ATTRIBUTES {
        out.put_optional((attribute.get)(config));
    }
    out.put_optional(config.create_user.as_deref());
    out.put_optional(config.create_ip.as_deref());
    out.put_u64(config.created_ms);
    out.put_u64(config.modified_ms);
}

impl DecodedConfigs {
    /// Decode configs. This is the slow part of a restoration, and it does not need the store.
    ///
    /// It also collects all data that the store needs about events. A second pass would miss the processor cache.
    pub(crate) fn decode(length: usize, source: &mut dyn Read) -> Result<Self, SnapshotError> {
        let (mut reader, content) = StreamReader::new(source, length, &[Content::Configs, Content::PackedConfigs])?;
        let is_lasting = content == Content::PackedConfigs;
        let (last_id, scanned_to_id) = (reader.u64()?, reader.u64()?);
        let (mut entries, mut events, mut history_bytes) = (Vec::<Entry>::new(), Vec::new(), 0);
        let (mut large, mut names) = (Vec::new(), [const { String::new() }; 3]);
        for at in 0..reader.count(KEY_BYTES_MIN)? {
            for (name, value_name) in names.iter_mut().zip(["namespace", "group", "data id"]) {
                reader.text(value_name)?.clone_into(name);
            }
            let key = ConfigKey::new((&names[0], &names[1], &names[2]));
            if entries.last().is_some_and(|last| last.key.parts() >= key.parts()) {
                return Err(reader.invalid("order of keys"));
            }
            let entry = VersionReader { reader: &mut reader, last: None, large: &mut large }.entry(key, last_id)?;
            for event in entry.history.iter().flat_map(|history| history.iter()) {
                events.push((event.id, at));
                history_bytes += event.estimated_bytes();
            }
            entries.push(entry);
        }
        events.sort_unstable_by_key(|(id, _)| *id);
        if events.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return Err(reader.invalid("event id"));
        }
        reader.finish()?;
        StoredConfig::hash_all(large.iter().map(Arc::as_ref));
        Ok(Self { last_id, is_lasting, scanned_to_id, entries, events, history_bytes })
    }
}

/// Reads the output of `VersionWriter`.
struct VersionReader<'r, 'a> {
    reader: &'r mut StreamReader<'a>,
    last: Option<Arc<StoredConfig>>,
    /// Collects the versions that must be hashed before they are served.
    large: &'r mut Vec<Arc<StoredConfig>>,
}

impl VersionReader<'_, '_> {
    fn entry(&mut self, key: ConfigKey, last_id: u64) -> Result<Entry, SnapshotError> {
        let history = self.events(last_id)?;
        let flags = self.reader.u8()?;
        if flags & !(HAS_CONFIG | HAS_GRAYS) != 0 {
            return Err(self.reader.invalid("flag"));
        }
        let config = if flags & HAS_CONFIG != 0 { Some(self.current()?) } else { None };
        let finished = config.as_ref().map_or(Ok(None), |config| self.finished(config))?;
        let grays = if flags & HAS_GRAYS != 0 { Some(self.grays()?) } else { None };
        if flags == 0 && history.is_none() {
            return Err(self.reader.invalid("key"));
        }
        let has_old_events = may_have_old_events(config.is_some(), history.as_ref());
        Ok(Entry { key, config, finished, grays, history, has_old_events })
    }

    fn events(&mut self, last_id: u64) -> Result<Option<Events>, SnapshotError> {
        let count = self.reader.count(EVENT_BYTES_MIN)?;
        let mut events = VecDeque::<Event>::with_capacity(count);
        for _ in 0..count {
            let id = self.reader.u64()?;
            if id > last_id || events.back().is_some_and(|before| before.id >= id) {
                return Err(self.reader.invalid("event id"));
            }
            let kind = self.reader.u8()?;
            let (kind, has_message) = (kind & !WITH_MESSAGE, kind & WITH_MESSAGE != 0);
            let message = if has_message { Some(Arc::new(self.reader.text("message")?.to_owned())) } else { None };
            let gray = if kind >= OF_GRAY { Some(Arc::new(decode_spec(self.reader)?)) } else { None };
            let change = match if gray.is_some() { kind - OF_GRAY } else { kind } {
                INSERTED => Change::Inserted(self.next()?),
                UPDATED => Change::Updated(self.next()?, self.next()?),
                REMOVED => Change::Removed(self.next()?, Box::new(decode_removal(self.reader)?)),
                _ => return Err(self.reader.invalid("event")),
            };
            events.push_back(Event { id, change, gray, message });
        }
        Ok((!events.is_empty()).then(|| Arc::new(events)))
    }

    fn grays(&mut self) -> Result<Grays, SnapshotError> {
        let mut grays = Vec::<Gray>::new();
        for _ in 0..self.reader.count(GRAY_BYTES_MIN)? {
            let (spec, version) = (Arc::new(decode_spec(self.reader)?), self.current()?);
            let gray = Gray { spec, finished: self.finished(&version)?, version };
            let is_behind = grays.last().is_none_or(|last| last.sort_key() < gray.sort_key());
            if !is_behind || grays.iter().any(|other| other.spec.name == gray.spec.name) {
                return Err(self.reader.invalid("order of gray releases"));
            }
            grays.push(gray);
        }
        if grays.is_empty() { Err(self.reader.invalid("gray release")) } else { Ok(Arc::new(grays)) }
    }

    /// Read the finished content that follows a current version, if that is a template.
    fn finished(&mut self, version: &StoredConfig) -> Result<Option<Arc<Finished>>, SnapshotError> {
        if !version.is_template || self.reader.u8()? == 0 {
            return Ok(None);
        }
        let (content, modified_ms) = (self.reader.bytes()?, self.reader.u64()?);
        let count = self.reader.count(4)?;
        let references = (0..count).map(|_| self.reader.text("reference").map(Box::from)).collect::<Result<_, _>>()?;
        let finished = Finished::new(version, Filling { content, references }, modified_ms);
        if finished.config.content.len() > LAZY_MD5_BYTES_MAX {
            self.large.push(Arc::clone(&finished.config));
        }
        Ok(Some(finished))
    }

    fn current(&mut self) -> Result<Arc<StoredConfig>, SnapshotError> {
        Some(self.next()?).filter(|version| !version.is_packed()).ok_or_else(|| self.reader.invalid("version"))
    }

    fn next(&mut self) -> Result<Arc<StoredConfig>, SnapshotError> {
        let kind = self.reader.u8()?;
        let is_template = kind & IS_TEMPLATE != 0;
        let (content, packed) = match (kind & !IS_TEMPLATE, &self.last) {
            (SAME_VERSION, Some(last)) if !is_template => return Ok(Arc::clone(last)),
            (SAME_CONTENT, Some(last)) if !last.is_packed() => (last.content.clone(), None),
            (NEW_VERSION, _) => (self.reader.bytes()?, None),
            (PACKED_VERSION, _) => (Bytes::new(), Some(decode_patch(self.reader)?)),
            _ => return Err(self.reader.invalid("version")),
        };
        let mut config = StoredConfig::new(Config { is_template, ..decode_attributes(self.reader, content)? });
        if let Some((patch, md5)) = packed {
            config = config.with_patch(patch, md5);
        }
        let version = Arc::new(config.with_id(self.reader.u64()?));
        if version.content.len() > LAZY_MD5_BYTES_MAX {
            self.large.push(Arc::clone(&version));
        }
        self.last = Some(Arc::clone(&version));
        Ok(version)
    }
}

fn decode_patch(reader: &mut StreamReader<'_>) -> Result<(Patch, Md5), SnapshotError> {
    let md5 = Md5::parse(reader.text("md5")?).ok_or_else(|| reader.invalid("md5"))?;
    Ok((Patch { length: reader.u32()? as usize, bytes: Vec::from(reader.bytes()?).into() }, md5))
}

fn decode_spec(reader: &mut StreamReader<'_>) -> Result<GraySpec, SnapshotError> {
    let (name, kind) = (reader.text("name")?.into(), reader.text("kind")?.to_owned());
    let rule = Rule::parse(&kind, reader.text("rule")?).map_err(|_| reader.invalid("rule"))?;
    Ok(GraySpec { name, priority: reader.u32()?, rule })
}

fn decode_removal(reader: &mut StreamReader<'_>) -> Result<Removal, SnapshotError> {
    let source_user = reader.optional("user")?.map(Box::from);
    let source_ip = reader.optional("address")?.map(Box::from);
    Ok(Removal { source_user, source_ip, stamped_ms: reader.u64()? })
}

fn decode_attributes(reader: &mut StreamReader<'_>, content: Bytes) -> Result<Config, SnapshotError> {
    // The fields are evaluated in the order in which they are written here.
    let mut config = Config {
        content,
        kind: reader.text("type")?.into(),
        encrypted_data_key: reader.text("encrypted data key")?.into(),
        app_name: reader.text("app name")?.into(),
        ..Config::default()
    };
    for attribute in &ATTRIBUTES {
        (attribute.set)(&mut config, reader.optional(attribute.name)?.map(Box::from));
    }
    config.create_user = reader.optional("user")?.map(Box::from);
    config.create_ip = reader.optional("address")?.map(Box::from);
    (config.created_ms, config.modified_ms) = (reader.u64()?, reader.u64()?);
    Ok(config)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::binary_stream::PIECE_BYTES;

    #[test]
    fn long_history_of_one_key_is_encoded_in_short_pieces() {
        let mut configs = Configs::new([7; 16]);
        configs.make_history_last();
        // A content of 20,000 bytes is shared, which ends a piece at the last event of its key.
        for (name, count, length) in [("a", 10_000, 100), ("b", 1, 20_000), ("c", 3, 10)] {
            for number in 0..count {
                let content = format!("{number:length$}").into();
                configs.put(("public", "g", name), Config { content, ..Config::default() });
            }
        }
        let (frozen, mut at_once) = (configs.freeze(), Vec::new());
        frozen.kept().for_each(|entry| encode_entry(&mut at_once, entry, 0));
        let pieces: Vec<_> = frozen.into_pieces().collect();
        assert!(at_once.len() > 3 * PIECE_BYTES);
        assert!(pieces.iter().all(|piece| piece.len() < PIECE_BYTES + 1024));
        assert!(pieces.concat()[HEAD_BYTES..] == at_once);
    }

    #[test]
    fn restoration_hashes_only_large_versions() {
        let key = ("public", "g", "a");
        let (mut from, mut to, mut bytes) = (Configs::new([7; 16]), Configs::new([7; 16]), Vec::new());
        for length in [LAZY_MD5_BYTES_MAX + 1, LAZY_MD5_BYTES_MAX] {
            from.put(key, Config { content: vec![b'a'; length].into(), ..Config::default() });
        }
        from.encode(&mut bytes);
        to.restore(&bytes).expect("a valid snapshot");
        assert!(to.history(key)[0].config().is_hashed());
        assert!(!to.get(key).expect("a config").is_hashed());
    }
}
