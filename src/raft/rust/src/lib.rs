//! raft-rs behind the C interface of `../core.h`.
//!
//! raft-rs sees the term, kind and size of an entry, but never its bytes. Each call hands out what
//! it has produced, so nothing is pending between calls.

mod log_view;
mod plain;

use std::any::Any;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

use raft::eraftpb::{ConfChange, ConfChangeType, ConfState, Entry, EntryType, HardState};
use raft::eraftpb::{Message, MessageType};
use raft::{Config, ProgressState, Raft, RaftState, ReadOnlyOption, StateRole};
use raft_proto::ConfChangeI;

use log_view::LogView;
use plain::{Action, Command, Outcome, PlainMessage, PlainProgress, Settings};

type Failure = Box<dyn std::error::Error>;

#[derive(Default)]
pub struct Core {
    raft: Option<Raft<LogView>>,
    messages: Vec<PlainMessage>,
    peers: Vec<PlainProgress>,
    failure: String,
}

/// # Safety
/// A pointer with a count above 0 must name so many values.
unsafe fn borrow<'a, T>(values: *const T, count: usize) -> &'a [T] {
    if count == 0 { &[] } else { unsafe { std::slice::from_raw_parts(values, count) } }
}

unsafe fn start(settings: &Settings, command: &Command) -> Result<Raft<LogView>, Failure> {
    let config = Config {
        id: settings.id,
        applied: command.applied,
        heartbeat_tick: settings.heartbeat_ticks,
        election_tick: settings.election_ticks_min,
        max_election_tick: settings.election_ticks_max + 1,
        max_size_per_msg: settings.append_bytes,
        max_inflight_msgs: settings.appends_in_flight,
        check_quorum: true,
        pre_vote: true,
        skip_bcast_commit: true,
        read_only_option: if settings.reads_by_lease {
            ReadOnlyOption::LeaseBased
        } else {
            ReadOnlyOption::Safe
        },
        ..Config::default()
    };
    let state = RaftState {
        hard_state: HardState {
            term: settings.term,
            vote: settings.vote,
            commit: settings.commit,
            ..HardState::default()
        },
        conf_state: ConfState {
            voters: unsafe { borrow(settings.voters, settings.voter_count) }.to_vec(),
            learners: unsafe { borrow(settings.learners, settings.learner_count) }.to_vec(),
            ..ConfState::default()
        },
    };
    let mut log = LogView::new(state, settings.log, settings.describe);
    log.set_bounds(command.base, command.last);
    let mut raft = Raft::new(&config, log, &slog::Logger::root(slog::Discard, slog::o!()))?;
    raft.raft_log.persisted = settings.persisted;
    Ok(raft)
}

fn local(kind: MessageType, from: u64) -> Message {
    Message { msg_type: kind, from, ..Message::default() }
}

fn with_entry(kind: MessageType, from: u64, entry: Entry) -> Message {
    let mut message = local(kind, from);
    message.entries.push(entry);
    message
}

fn change_of(command: &Command) -> ConfChange {
    let change_type = match command.number {
        0 => ConfChangeType::AddLearnerNode,
        1 => ConfChangeType::AddNode,
        _ => ConfChangeType::RemoveNode,
    };
    ConfChange { change_type, node_id: command.member, ..ConfChange::default() }
}

unsafe fn act(raft: &mut Raft<LogView>, command: &Command) -> Result<(), Failure> {
    let id = raft.id;
    let message = match command.action {
        Action::Step => {
            let message = unsafe { &*command.message };
            message.to_raft(unsafe { borrow(command.entries, message.count as usize) })?
        }
        Action::Propose => with_entry(MessageType::MsgPropose, id, Entry::default()),
        Action::ProposeChange => {
            let entry = Entry {
                entry_type: EntryType::EntryConfChange,
                data: protobuf::Message::write_to_bytes(&change_of(command))?.into(),
                ..Entry::default()
            };
            with_entry(MessageType::MsgPropose, id, entry)
        }
        Action::Read => {
            let entry =
                Entry { data: plain::context_of(command.number).into(), ..Entry::default() };
            with_entry(MessageType::MsgReadIndex, id, entry)
        }
        Action::Campaign => local(MessageType::MsgHup, id),
        Action::HandOver => local(MessageType::MsgTransferLeader, command.member),
        Action::ReportUnreachable => local(MessageType::MsgUnreachable, command.member),
        Action::ReportSnapshot => {
            Message { reject: true, ..local(MessageType::MsgSnapStatus, command.member) }
        }
        _ => return adjust(raft, command),
    };
    // An error means that the message was dropped, which the outcome shows.
    let _ = raft.step(message);
    Ok(())
}

/// The actions that are no messages.
fn adjust(raft: &mut Raft<LogView>, command: &Command) -> Result<(), Failure> {
    match command.action {
        Action::Tick => {
            if command.number != 0 {
                raft.set_randomized_election_timeout(command.number as usize);
            }
            raft.tick();
        }
        Action::SetElapsed => raft.election_elapsed = command.number as usize,
        Action::Follow => raft.become_follower(raft.term, command.member),
        Action::Persisted => raft.on_persist_entries(command.number, command.term),
        Action::Commit => {
            raft.raft_log.maybe_commit(command.number, command.term);
        }
        Action::ApplyChange => {
            raft.apply_conf_change(&change_of(command).into_v2())?;
        }
        Action::Shrink => raft.maybe_free_inflight_buffers(),
        _ => {}
    }
    Ok(())
}

impl Core {
    unsafe fn run(&mut self, command: &Command, outcome: &mut Outcome) -> Result<(), Failure> {
        if let Action::Start = command.action {
            self.raft = Some(unsafe { start(&*command.settings, command) }?);
        }
        let raft = self.raft.as_mut().ok_or("it is not running")?;
        raft.mut_store().set_bounds(command.base, command.last);
        if command.applied > raft.raft_log.applied {
            raft.commit_apply(command.applied);
        }
        unsafe { act(raft, command) }?;

        // The caller adds these to its log before the next call.
        let added = raft.raft_log.unstable_entries();
        (outcome.first_added, outcome.added) = (0, added.len() as u64);
        if let (Some(first), Some(last)) = (added.first(), added.last()) {
            outcome.first_added = first.index;
            let (index, term) = (last.index, last.term);
            raft.raft_log.stable_entries(index, term);
        }
        outcome.read = raft.read_states.last().map_or(0, |it| plain::read_of(&it.request_ctx));
        raft.read_states.clear();
        self.messages.clear();
        self.messages.extend(raft.msgs.iter().map(PlainMessage::from_raft));
        raft.msgs.clear();
        self.peers.clear();
        if raft.state == StateRole::Leader {
            self.peers.extend(raft.prs().iter().map(|(id, progress)| PlainProgress {
                id: *id,
                matched: progress.matched,
                copies: progress.state == ProgressState::Snapshot,
            }));
        }
        if let Action::Shrink = command.action {
            raft.msgs = Vec::new();
            raft.raft_log.unstable.entries = Vec::new();
            self.messages.shrink_to_fit();
        }

        (outcome.messages, outcome.message_count) = (self.messages.as_ptr(), self.messages.len());
        (outcome.peers, outcome.peer_count) = (self.peers.as_ptr(), self.peers.len());
        outcome.status = plain::Status {
            term: raft.term,
            vote: raft.vote,
            commit: raft.raft_log.committed,
            leader: raft.leader_id,
            successor: raft.lead_transferee.unwrap_or(0),
            pending_change: raft.pending_conf_index,
            pending_reads: raft.pending_read_count() as u64,
            elapsed: raft.election_elapsed as u64,
            role: match raft.state {
                StateRole::Follower => 0,
                StateRole::PreCandidate | StateRole::Candidate => 1,
                StateRole::Leader => 2,
            },
        };
        Ok(())
    }
}

fn text_of(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or(panic.downcast_ref::<&str>().copied()).unwrap_or("a panic").to_owned()
}

#[unsafe(no_mangle)]
pub extern "C" fn MartletRaftNew() -> *mut Core {
    // A panic is reported through the outcome, and not on standard error.
    static QUIET: Once = Once::new();
    QUIET.call_once(|| panic::set_hook(Box::new(|_| {})));
    Box::into_raw(Box::default())
}

/// # Safety
/// `core` is from `MartletRaftNew`, and is not used again.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn MartletRaftFree(core: *mut Core) {
    let _ = panic::catch_unwind(AssertUnwindSafe(|| drop(unsafe { Box::from_raw(core) })));
}

/// # Safety
/// The pointers in `command` that its action uses are valid.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn MartletRaftRun(
    core: &mut Core,
    command: &Command,
    outcome: &mut Outcome,
) -> bool {
    core.failure =
        match panic::catch_unwind(AssertUnwindSafe(|| unsafe { core.run(command, outcome) })) {
            Ok(Ok(())) => return true,
            Ok(Err(error)) => error.to_string(),
            Err(panic) => text_of(&*panic),
        };
    core.raft = None;
    (outcome.failure, outcome.failure_bytes) = (core.failure.as_ptr(), core.failure.len());
    false
}
