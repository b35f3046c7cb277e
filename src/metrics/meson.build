# Compiled in management_lib; src/meson.build says why.
metrics_sources = files('exposition.cpp', 'search.cpp')
