# control, tuning and server include the same headers, which are compiled once this way.
server_needs = [auth_dep, shard_dep, cluster_dep, monitor_dep, ops_dep, config_dep, resolver_dep, host_dep]
server_lib = static_library('server', control_sources, tuning_sources,
  'bind.cpp',
  'resources.cpp',
  'server.cpp',
  'startup.cpp',
  'successor.cpp',
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, server_needs])
server_dep = declare_dependency(link_with: server_lib, dependencies: server_needs)
