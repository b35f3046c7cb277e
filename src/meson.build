src_inc = include_directories('.')
subdir('precompiled')

# Bottom layer first: a folder links only what stands above it in this list.
subdir('base')
subdir('json')
subdir('metrics')
subdir('handover')
subdir('proto')
subdir('mqtt')
subdir('s2')
subdir('http')
subdir('transport')
subdir('cluster')
subdir('subject')
subdir('io')
subdir('host')
subdir('bucket')
subdir('auth')
subdir('accounts')
subdir('leaf')
subdir('gateway')
subdir('resolver')
subdir('config')
subdir('ops')
subdir('monitor')
subdir('delivery')
subdir('session')
subdir('store')
subdir('raft')
subdir('archive')
subdir('preflight')
subdir('jetstream')
subdir('shard')
subdir('control')
subdir('tuning')
subdir('server')

# These folders include the same headers, so they are two blocks: the path of a message, and the rest.
server_needs = [config_dep, delivery_dep, gateway_dep, host_dep, io_dep, jetstream_dep, leaf_dep, monitor_dep, ops_dep,
                resolver_dep]
shard_lib = static_library('shard', session_sources, shard_sources,
  override_options: one_block,
  dependencies: [precompiled_dep, server_needs])
server_lib = static_library('server',
  session_cold_sources, shard_cold_sources, control_sources, tuning_sources, server_sources,
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, server_needs])
server_dep = declare_dependency(link_with: [shard_lib, session_mqtt_lib, server_lib], dependencies: server_needs)
session_dep = server_dep
shard_dep = server_dep

# What only martlet and libmartlet call, so that a build of the server leaves it out.
extras_lib = static_library('extras', archive_extra_sources, config_extra_sources, jetstream_extra_sources,
  override_options: cold_options,
  dependencies: [precompiled_dep, jetstream_dep])
extras_dep = declare_dependency(link_with: extras_lib, dependencies: jetstream_dep)

# Clang links its sanitizers into programs only, and not all static libraries fit into a shared one.
if not get_option('fuzzers') and not get_option('portable')
  subdir('embed')
endif
subdir('companion')
