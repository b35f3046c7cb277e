base_needs = [precompiled_dep, threads_dep, absl_map_dep, absl_status_dep]
# What runs for a start, a connection or a line of the log.
base_cold_lib = static_library('base_cold',
  'advertised_address.cpp',
  'alarm.cpp',
  'control_group.cpp',
  'cpu_list.cpp',
  'cpu_quota.cpp',
  'cpus.cpp',
  'file_sink.cpp',
  'log_backups.cpp',
  'log_sink.cpp',
  'memory_limit.cpp',
  'nearest_word.cpp',
  'net_address.cpp',
  'open_file.cpp',
  'process_usage.cpp',
  'redaction.cpp',
  'refusals.cpp',
  'standard_streams.cpp',
  'stream_sink.cpp',
  'syslog_sink.cpp',
  'syslog_target.cpp',
  'system_ca.cpp',
  'tuning_text.cpp',
  'unix_socket.cpp',
  'url.cpp',
  include_directories: [src_inc, public_inc],
  override_options: cold_options + one_block,
  dependencies: base_needs)
base_lib = static_library('base',
  'check.cpp',
  'cpu_wait.cpp',
  'go_parse.cpp',
  'go_text.cpp',
  'hash.cpp',
  'heap_trim.cpp',
  'log.cpp',
  'log_line.cpp',
  'log_repeats.cpp',
  'out_of_memory.cpp',
  'pages.cpp',
  'timer_wheel.cpp',
  include_directories: [src_inc, public_inc],
  override_options: one_block,
  dependencies: base_needs)
# With exceptions: what catches them, and the log, whose lock a thread without memory must release.
base_catching_lib = static_library('base_catching', 'exceptions.cpp', 'guest.cpp', 'log_writer.cpp',
  include_directories: [src_inc, public_inc],
  override_options: cold_options,
  dependencies: [threads_dep, absl_status_dep])
base_dep = declare_dependency(link_with: [base_lib, base_cold_lib, base_catching_lib],
  include_directories: [src_inc, public_inc],
  dependencies: [threads_dep, absl_map_dep, absl_status_dep])

# Apart from the rest, so that only what stores streams links Boost.
context_dep = cxx.find_library('boost_context', has_headers: 'boost/context/detail/fcontext.hpp',
  kwargs: static_if_portable)
fiber_lib = static_library('fiber', 'fiber.cpp', dependencies: [base_dep, context_dep])
fiber_dep = declare_dependency(link_with: fiber_lib, dependencies: [base_dep, context_dep])
