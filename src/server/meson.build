server_lib = static_library('server',
  'bind.cpp',
  'server.cpp',
  'startup.cpp',
  override_options: cold_options,
  dependencies: [precompiled_dep, control_dep, auth_dep, config_dep, host_dep, tuning_dep])
server_dep = declare_dependency(link_with: server_lib, dependencies: [control_dep, auth_dep, config_dep, host_dep, tuning_dep])
