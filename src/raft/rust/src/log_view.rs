//! The log of the C++ side, as raft-rs reads it.

use std::ffi::c_void;

use raft::eraftpb::{Entry, Snapshot};
use raft::{GetEntriesContext, RaftState, Result, Storage, StorageError};

use crate::plain::{Describe, PlainEntry};

pub struct LogView {
    initial: RaftState,
    log: *const c_void,
    describe: Describe,
    base: u64,
    last: u64,
}

impl LogView {
    pub fn new(initial: RaftState, log: *const c_void, describe: Describe) -> Self {
        LogView { initial, log, describe, base: 0, last: 0 }
    }

    pub fn set_bounds(&mut self, base: u64, last: u64) {
        (self.base, self.last) = (base, last);
    }

    fn at(&self, index: u64) -> Result<PlainEntry> {
        if index < self.base {
            return Err(StorageError::Compacted.into());
        }
        if index > self.last {
            return Err(StorageError::Unavailable.into());
        }
        let mut entry = PlainEntry { term: 0, bytes: 0, changes_members: false };
        // SAFETY: the log outlives the core, and the index is within the bounds of this call.
        unsafe { (self.describe)(self.log, index, &mut entry) };
        Ok(entry)
    }
}

impl Storage for LogView {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(self.initial.clone())
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        let bytes_max = max_size.into().unwrap_or(u64::MAX);
        let mut entries = Vec::new();
        let mut bytes = 0;
        for index in low..high {
            let entry = self.at(index)?;
            bytes += entry.bytes;
            if bytes > bytes_max && !entries.is_empty() {
                break;
            }
            entries.push(entry.to_raft(index));
        }
        Ok(entries)
    }

    fn term(&self, index: u64) -> Result<u64> {
        Ok(self.at(index)?.term)
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.base + 1)
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.last)
    }

    /// It only says where the log begins.
    fn snapshot(&self, _: u64, _: u64) -> Result<Snapshot> {
        let mut snapshot = Snapshot::default();
        snapshot.mut_metadata().index = self.base;
        snapshot.mut_metadata().term = self.term(self.base)?;
        Ok(snapshot)
    }
}
