# Compiled in management_lib; src/meson.build says why.
resolver_sources = files(
  'account_jwt.cpp',
  'claim_object.cpp',
  'deletion.cpp',
  'findings.cpp',
  'preload.cpp',
  'retried_files.cpp',
  'sharing.cpp',
  'store.cpp',
  'trust.cpp')
