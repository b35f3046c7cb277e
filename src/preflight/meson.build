preflight_needs = [jetstream_dep, config_dep]
preflight_lib = static_library('preflight',
  'change_checks.cpp',
  'path_checks.cpp',
  'port_checks.cpp',
  'route_credentials.cpp',
  'start_check.cpp',
  override_options: cold_options,
  dependencies: [precompiled_dep, preflight_needs])
preflight_dep = declare_dependency(link_with: preflight_lib, dependencies: preflight_needs)
