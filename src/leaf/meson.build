subdir('handshake')
subdir('remotes')

leaf_lib = static_library('leaf',
  'domains.cpp',
  'gateway_replies.cpp',
  'import_depths.cpp',
  'interest_table.cpp',
  'rules.cpp',
  leaf_handshake_sources, leaf_remotes_sources,
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, auth_dep, cluster_dep])
leaf_dep = declare_dependency(link_with: leaf_lib, dependencies: [auth_dep, cluster_dep])
