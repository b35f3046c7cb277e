s2_lib = static_library('s2',
  'block.cpp',
  'crc32c.cpp',
  'reader.cpp',
  'writer.cpp',
  dependencies: [precompiled_dep, base_dep, isal_dep, snappy_dep])
s2_dep = declare_dependency(link_with: s2_lib, dependencies: [base_dep, isal_dep, snappy_dep])
