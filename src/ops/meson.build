# Compiled in management_lib; src/meson.build says why.
ops_sources = files(
  'cluster_flags.cpp',
  'command_line.cpp',
  'flag_value.cpp',
  'flags.cpp',
  'hidden_arguments.cpp',
  'lame_duck.cpp',
  'log_options.cpp',
  'notify.cpp',
  'pid_file.cpp',
  'ports_file.cpp',
  'process_signal.cpp',
  'published_state.cpp',
  'reload_result.cpp',
  'signals.cpp',
  'socket_file.cpp',
  'tls_help.cpp',
  'usage.cpp')
