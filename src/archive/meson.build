archive_lib = static_library('archive',
  'archive_reader.cpp',
  'archive_writer.cpp',
  'block_reader.cpp',
  'consumer_state.cpp',
  'highway_hash.cpp',
  'stream_state.cpp',
  'tar_reader.cpp',
  override_options: warm_options,
  dependencies: [precompiled_dep, base_dep, s2_dep, openssl_dep])
archive_dep = declare_dependency(link_with: archive_lib, dependencies: [base_dep, s2_dep, openssl_dep])

archive_extra_sources = files('sources_state.cpp')
