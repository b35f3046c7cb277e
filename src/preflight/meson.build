# Compiled in jetstream_cold_lib, which is one block and has the same headers.
preflight_sources = files(
  'change_checks.cpp',
  'path_checks.cpp',
  'port_checks.cpp',
  'route_credentials.cpp',
  'start_check.cpp')
