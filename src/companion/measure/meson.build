measure_lib = static_library('measure',
  'histogram.cpp',
  'machine.cpp',
  'process.cpp',
  'statistics.cpp',
  dependencies: [precompiled_dep, base_dep])
measure_dep = declare_dependency(link_with: measure_lib, dependencies: [base_dep])
