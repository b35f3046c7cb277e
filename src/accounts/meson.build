# Compiled in management_lib; src/meson.build says why.
accounts_sources = files(
  'catalog.cpp',
  'link.cpp',
  'mapping.cpp',
  'offer.cpp')
