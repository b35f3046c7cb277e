resolver_lib = static_library('resolver',
  'account_jwt.cpp',
  'claim_object.cpp',
  'deletion.cpp',
  'findings.cpp',
  'preload.cpp',
  'retried_files.cpp',
  'sharing.cpp',
  'store.cpp',
  'trust.cpp',
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, accounts_dep])
resolver_dep = declare_dependency(link_with: resolver_lib, dependencies: accounts_dep)
