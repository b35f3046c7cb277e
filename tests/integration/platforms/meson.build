if sanitizer == 'none'
  test('long-vector-paths', python3, args: pytest + [files('test_vector_paths.py')], suite: 'long')
  # The test builds it itself; this is for clang-tidy.
  executable('vector_paths', 'vector_paths.cpp', include_directories: src_inc, build_by_default: false)
  foreach name : ['arm64_emulated', 'arm64_machine', 'arm64_packages', 'mixed_architectures', 'other_toolchains']
    test('long-' + name.replace('_', '-'), python3, args: pytest + [files('test_' + name + '.py')],
      suite: 'long', is_parallel: false, timeout: 3600)
  endforeach
  # CI runs none of these, but a change to a shared helper can break any.
  test('platforms-collect', python3, args: pytest + ['--collect-only', meson.current_source_dir()], suite: 'structure')
endif
