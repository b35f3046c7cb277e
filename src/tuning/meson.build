# Compiled with src/server, whose meson.build says why.
tuning_sources = files(
  'machine.cpp',
  'plan.cpp',
  'report.cpp',
  'tuner.cpp')
