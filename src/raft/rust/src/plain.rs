//! The structs of `../core.h`, which describes them, field by field.

use std::ffi::c_void;

use protobuf::ProtobufEnum;
use raft::eraftpb::{Entry, EntryType, Message, MessageType};

#[repr(C)]
#[derive(Clone, Copy)]
pub struct PlainEntry {
    pub term: u64,
    pub bytes: u64,
    pub changes_members: bool,
}

#[repr(C)]
pub struct PlainMessage {
    pub from: u64,
    pub to: u64,
    pub term: u64,
    pub index: u64,
    pub log_term: u64,
    pub commit: u64,
    pub commit_term: u64,
    pub reject_hint: u64,
    pub read: u64,
    pub count: u64,
    pub kind: u8,
    pub reject: bool,
    pub hand_over: bool,
}

#[repr(C)]
pub struct PlainProgress {
    pub id: u64,
    pub matched: u64,
    pub copies: bool,
}

pub type Describe = unsafe extern "C" fn(log: *const c_void, index: u64, entry: *mut PlainEntry);

#[repr(C)]
pub struct Settings {
    pub id: u64,
    pub term: u64,
    pub vote: u64,
    pub commit: u64,
    pub persisted: u64,
    pub voters: *const u64,
    pub voter_count: usize,
    pub learners: *const u64,
    pub learner_count: usize,
    pub log: *const c_void,
    pub describe: Describe,
    pub heartbeat_ticks: usize,
    pub election_ticks_min: usize,
    pub election_ticks_max: usize,
    pub append_bytes: u64,
    pub appends_in_flight: usize,
    pub reads_by_lease: bool,
}

#[repr(u8)]
#[derive(Clone, Copy)]
#[allow(dead_code)] // Only C++ makes them.
pub enum Action {
    Start,
    Step,
    Propose,
    ProposeChange,
    Read,
    Campaign,
    HandOver,
    ReportUnreachable,
    ReportSnapshot,
    Tick,
    SetElapsed,
    Follow,
    Persisted,
    Commit,
    ApplyChange,
    Shrink,
}

#[repr(C)]
pub struct Command {
    pub action: Action,
    pub number: u64,
    pub term: u64,
    pub member: u64,
    pub message: *const PlainMessage,
    pub entries: *const PlainEntry,
    pub settings: *const Settings,
    pub base: u64,
    pub last: u64,
    pub applied: u64,
}

#[repr(C)]
pub struct Status {
    pub term: u64,
    pub vote: u64,
    pub commit: u64,
    pub leader: u64,
    pub successor: u64,
    pub pending_change: u64,
    pub pending_reads: u64,
    pub elapsed: u64,
    pub role: u8,
}

#[repr(C)]
pub struct Outcome {
    pub status: Status,
    pub first_added: u64,
    pub added: u64,
    pub read: u64,
    pub messages: *const PlainMessage,
    pub message_count: usize,
    pub peers: *const PlainProgress,
    pub peer_count: usize,
    pub failure: *const u8,
    pub failure_bytes: usize,
}

// core.h asserts the same sizes.
const _: () = assert!(size_of::<usize>() != 8 || size_of::<PlainMessage>() == 88);
const _: () = assert!(size_of::<usize>() != 8 || size_of::<Settings>() == 136);
const _: () = assert!(size_of::<usize>() != 8 || size_of::<Command>() == 80);
const _: () = assert!(size_of::<usize>() != 8 || size_of::<Outcome>() == 144);

pub fn context_of(read: u64) -> Vec<u8> {
    read.to_le_bytes().to_vec()
}

pub fn read_of(context: &[u8]) -> u64 {
    context.try_into().map_or(0, u64::from_le_bytes)
}

impl PlainEntry {
    pub fn to_raft(self, index: u64) -> Entry {
        let entry_type =
            if self.changes_members { EntryType::EntryConfChange } else { EntryType::EntryNormal };
        Entry { entry_type, term: self.term, index, ..Entry::default() }
    }
}

impl PlainMessage {
    pub fn to_raft(&self, entries: &[PlainEntry]) -> Result<Message, &'static str> {
        let mut message = Message {
            msg_type: MessageType::from_i32(self.kind.into())
                .ok_or("an unknown kind of message")?,
            from: self.from,
            to: self.to,
            term: self.term,
            index: self.index,
            log_term: self.log_term,
            commit: self.commit,
            commit_term: self.commit_term,
            reject: self.reject,
            reject_hint: self.reject_hint,
            entries: entries.iter().zip(self.index + 1..).map(|(it, at)| it.to_raft(at)).collect(),
            ..Message::default()
        };
        if self.hand_over {
            message.context = raft::CAMPAIGN_TRANSFER.into();
        } else if self.read != 0 {
            message.context = context_of(self.read).into();
        }
        Ok(message)
    }

    pub fn from_raft(message: &Message) -> Self {
        let (index, log_term) = match message.snapshot.as_ref() {
            Some(snapshot) => (snapshot.get_metadata().index, snapshot.get_metadata().term),
            None => (message.index, message.log_term),
        };
        let context: &[u8] = &message.context;
        PlainMessage {
            from: message.from,
            to: message.to,
            term: message.term,
            index,
            log_term,
            commit: message.commit,
            commit_term: message.commit_term,
            reject_hint: message.reject_hint,
            read: read_of(context),
            count: message.entries.len() as u64,
            kind: message.msg_type as u8,
            reject: message.reject,
            hand_over: context == raft::CAMPAIGN_TRANSFER,
        }
    }
}
