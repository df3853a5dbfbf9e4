//! The history as bytes for its file. A batch adds to the earlier ones, and loading it twice does no harm.

use super::super::binary::{Content, Reader, SnapshotError, Write};
use super::super::key::ResourceKey;
use super::super::model::ClusterName;
use super::History;
use super::event::{Actor, Event, Kind, Origin, Place, Reason};
use super::sightings::{Caller, Edge, Subject};
use std::sync::Arc;

impl History {
    /// Return a batch with all that is new since the last call, or `None` if nothing is.
    pub fn take_unsaved(&mut self) -> Option<Vec<u8>> {
        let (services, edges) = (std::mem::take(&mut self.events.unsaved), std::mem::take(&mut self.sightings.unsaved));
        let after_serial = std::mem::replace(&mut self.events.saved_serial, self.events.last_serial);
        (!services.is_empty() || !edges.is_empty()).then(|| self.encode(services.iter(), after_serial, edges.iter()))
    }

    /// Return the whole history as one batch.
    pub fn save(&self) -> Vec<u8> {
        self.encode(self.events.services.keys(), 0, self.sightings.last_seen_ms.keys())
    }

    fn encode<'a>(
        &self,
        services: impl ExactSizeIterator<Item = &'a ResourceKey>,
        after_serial: u64,
        edges: impl ExactSizeIterator<Item = &'a Edge>,
    ) -> Vec<u8> {
        let mut out = Content::History.header().to_vec();
        let (index, applied_ms) = self.last_applied;
        for number in [self.events.complete_since_ms, self.sightings.complete_since_ms, index, applied_ms] {
            out.put_u64(number);
        }
        out.put_count(services.len());
        for key in services {
            let service = &self.events.services[key];
            let first = service.events.partition_point(|event| event.serial <= after_serial);
            put_key(&mut out, key);
            out.put_u64(service.complete_since_ms);
            out.put_count(service.events.len() - first);
            service.events.range(first..).for_each(|event| put_event(&mut out, event));
        }
        out.put_count(edges.len());
        for edge @ (subject, caller) in edges {
            out.put_u8(u8::from(matches!(subject, Subject::Config(_))));
            put_key(&mut out, subject.key());
            let (kind, namespace, group, name) = caller.parts();
            [kind, namespace, group, name].iter().for_each(|text| out.put_bytes(text.as_bytes()));
            out.put_u64(self.sightings.last_seen_ms[edge]);
        }
        out
    }

    /// Add a batch of an earlier run. Call this before the first event of this run.
    ///
    /// # Errors
    /// The batch is invalid. What stands before the fault is added.
    pub fn load(&mut self, batch: &[u8]) -> Result<(), SnapshotError> {
        let mut reader = Reader::new(batch, Content::History)?;
        self.events.complete_since_ms = self.events.complete_since_ms.max(reader.u64()?);
        self.sightings.complete_since_ms = self.sightings.complete_since_ms.max(reader.u64()?);
        self.last_applied = (reader.u64()?, reader.u64()?);
        self.is_last_entry_whole = true;
        for _ in 0..reader.count(1)? {
            let (key, complete_since_ms) = (read_key(&mut reader)?, reader.u64()?);
            for _ in 0..reader.count(1)? {
                let event = read_event(&mut reader)?;
                self.has_lost |= event.origin.reason == Reason::MemberLost;
                self.events.insert(&key, event);
                self.events.saved_serial = self.events.last_serial;
            }
            if let Some(service) = self.events.services.get_mut(&key) {
                service.complete_since_ms = service.complete_since_ms.max(complete_since_ms);
            }
        }
        for _ in 0..reader.count(1)? {
            let subject = if reader.u8()? == 0 { Subject::Service } else { Subject::Config }(read_key(&mut reader)?);
            let caller = match (reader.text("kind of caller")?, read_key(&mut reader)?) {
                ("service", key) => Caller::Service(key),
                ("application", key) => Caller::application(key.name()),
                ("address", key) => Caller::address(key.name()),
                _ => return Err(reader.invalid("kind of caller")),
            };
            self.sightings.insert((subject, caller), reader.u64()?);
        }
        reader.finish()
    }
}

fn put_key(out: &mut Vec<u8>, key: &ResourceKey) {
    [key.namespace(), key.group(), key.name()].iter().for_each(|text| out.put_bytes(text.as_bytes()));
}

fn read_key(reader: &mut Reader<'_>) -> Result<ResourceKey, SnapshotError> {
    Ok(ResourceKey::new((reader.text("namespace")?, reader.text("group")?, reader.text("name")?)))
}

fn put_event(out: &mut Vec<u8>, event: &Event) {
    let (place, origin) = (&event.place, &event.origin);
    out.put_u64(event.serial);
    out.put_u64(event.time_ms);
    out.put_u32(event.number);
    out.put_u8(event.kind as u8);
    out.put_u16(place.port);
    out.put_bytes(place.ip.as_bytes());
    out.put_bytes(place.cluster.as_str().as_bytes());
    let reason = if origin.reason == Reason::HeartbeatsRefused { Reason::HeartbeatsMissed } else { origin.reason };
    out.put_u8(reason as u8);
    out.put_bytes(origin.detail.as_bytes());
    out.put_bytes(origin.client_ip.as_bytes());
    out.put_u16(origin.client_port);
    out.put_bytes(origin.agent.as_bytes());
    out.put_u8(u8::from(origin.is_replicated));
}

fn read_event(reader: &mut Reader<'_>) -> Result<Event, SnapshotError> {
    let (serial, time_ms, number) = (reader.u64()?, reader.u64()?, reader.u32()?);
    let kind = *Kind::ALL.get(usize::from(reader.u8()?)).ok_or_else(|| reader.invalid("kind of event"))?;
    let (port, ip, cluster) = (reader.u16()?, reader.text("ip")?.into(), ClusterName::new(reader.text("cluster")?));
    let mut actor = Actor {
        reason: *Reason::ALL.get(usize::from(reader.u8()?)).ok_or_else(|| reader.invalid("reason"))?,
        detail: reader.text("detail")?,
        client_ip: reader.text("ip of the client")?,
        client_port: reader.u16()?,
        agent: reader.text("agent")?,
    };
    if actor.reason == Reason::HeartbeatsMissed {
        actor.reason = Reason::of_silence(actor.detail);
    }
    let origin = Origin::new(actor, reader.u8()? != 0);
    Ok(Event { serial, time_ms, number, kind, place: Arc::new(Place { port, ip, cluster }), origin })
}
