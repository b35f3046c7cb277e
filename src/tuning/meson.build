# Compiled with src/server, whose meson.build says why.
tuning_sources = files(
  'machine.cpp',
  'plan.cpp',
  'report.cpp',
  'tuner.cpp')
tuning_lib = static_library('tuning', tuning_sources,
  override_options: cold_options,
  dependencies: [precompiled_dep, shard_dep, config_dep])
tuning_dep = declare_dependency(link_with: tuning_lib, dependencies: [shard_dep, config_dep])
