replication = get_option('replication')
cargo_version = '1.100'
cargo = find_program('cargo', version: '>=' + cargo_version, required: replication)
# Without it, a crate would run a protoc that it brings along. The crate takes no other major version.
protoc = find_program('protoc', version: ['>=3.1', '<4'], required: replication)
has_replication = cargo.found() and protoc.found()
if has_replication
  has_replication = run_command(cargo, 'fetch', '--locked', '--manifest-path', files('rust/Cargo.toml'),
    check: replication.enabled()).returncode() == 0
endif
if replication.auto() and not has_replication
  warning('Streams cannot be replicated: that needs cargo @0@, protoc 3 and the crates of src/raft/rust'.format(
    cargo_version))
endif

if has_replication
  # No option of Meson reaches this library, so all build folders of a tree share cargo's.
  cargo_folder = get_option('cargo_target_dir')
  cross = []
  if meson.is_cross_build()
    cross = [host_machine.cpu_family() + '-unknown-linux-gnu']
  endif
  raft_core = custom_target('raft_core',
    output: 'libmartlet_raft.a',
    command: [files('rust/build.sh'), cargo, protoc, meson.project_source_root() / cargo_folder, '@OUTPUT@', cross],
    depend_files: ['rust/Cargo.lock', 'rust/Cargo.toml', 'rust/src/lib.rs', 'rust/src/log_view.rs',
                   'rust/src/plain.rs'])
  # Most of the archive is never called.
  raft_core_dep = declare_dependency(link_with: raft_core, link_args: '-Wl,--gc-sections',
    dependencies: threads_dep)
else
  raft_core_dep = declare_dependency()
endif

raft_lib = static_library('raft',
  'cache_record.cpp',
  'core.cpp',
  'early_election.cpp',
  'frame.cpp',
  'group.cpp',
  'group_inbox.cpp',
  'group_outbox.cpp',
  'group_timers.cpp',
  'held_log.cpp',
  'holding.cpp',
  'kept_entries.cpp',
  'link.cpp',
  'log_batch.cpp',
  'member_log.cpp',
  'node.cpp',
  'others.cpp',
  'payload.cpp',
  'payload_files.cpp',
  'peers.cpp',
  'prepared_segment.cpp',
  'shard_logs.cpp',
  'shared_log.cpp',
  'shared_log_drain.cpp',
  'shared_log_load.cpp',
  'shared_log_moves.cpp',
  'shared_log_write.cpp',
  cpp_args: has_replication ? [] : ['-DMARTLET_WITHOUT_REPLICATION'],
  override_options: warm_options + one_block,
  dependencies: [precompiled_dep, store_dep, raft_core_dep])
raft_dep = declare_dependency(link_with: raft_lib, dependencies: [store_dep, raft_core_dep])
