rollout_lib = static_library('rollout',
  'member_requests.cpp',
  'rollout.cpp',
  override_options: cold_options,
  dependencies: [precompiled_dep, client_dep, ops_dep])
rollout_dep = declare_dependency(link_with: rollout_lib, dependencies: [client_dep, ops_dep])
