resolver_lib = static_library('resolver',
  'account_jwt.cpp',
  'claim_object.cpp',
  'findings.cpp',
  'preload.cpp',
  'sharing.cpp',
  'trust.cpp',
  override_options: cold_options + ['unity_size=16'],
  dependencies: [precompiled_dep, accounts_dep])
resolver_dep = declare_dependency(link_with: resolver_lib, dependencies: accounts_dep)
