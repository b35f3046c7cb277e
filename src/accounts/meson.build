accounts_lib = static_library('accounts',
  'catalog.cpp',
  'link.cpp',
  'mapping.cpp',
  'offer.cpp',
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, auth_dep])
accounts_dep = declare_dependency(link_with: accounts_lib, dependencies: auth_dep)
