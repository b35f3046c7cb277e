project('martlet', 'cpp',
  version: '0.5.0',
  license: 'Apache-2.0',
  meson_version: '>=1.0',
  # In blocks of files a whole build takes a third of the time; -Dunity=off compiles each for itself.
  default_options: ['warning_level=2', 'buildtype=release', 'b_ndebug=if-release',
                    'unity=on', 'unity_size=12'])

cxx = meson.get_compiler('cpp')
if not cxx.version().version_compare(cxx.get_id() == 'clang' ? '>=22' : '>=16')
  error('Martlet needs GCC 16 or Clang 22, and this compiler is version @0@. See docs/install.md#from-source'.format(
    cxx.version()))
endif
# Not cpp_std, because Debian 12's Meson does not know this value.
add_project_arguments('-std=c++23', language: 'cpp')
# Clang takes the library of the system's GCC, which may be an older one.
if not cxx.has_header('format', args: '-std=c++23')
  error('The C++ library lacks <format>. Name that of GCC 16 with --gcc-install-dir in CXXFLAGS')
endif
# GCC overlooks [[nodiscard]] on virtual functions (GCC bug 84476), so there CI relies on its build with Clang.
# Debian's Abseil includes <ciso646>, which answers with a #warning.
warnings = ['-Werror=unused-result', '-Wconversion', '-Wno-missing-field-initializers', '-Wno-cpp']
if cxx.get_id() == 'gcc' and get_option('unity') == 'on'
  # Files that are compiled together see names of each other's unnamed namespaces.
  warnings += ['-Wno-subobject-linkage', '-Wshadow=local']
  # GCC sees overflows in std::string's operator+ that cannot be (GCC bug 105329), most of them here.
  warnings += ['-Wno-array-bounds', '-Wno-stringop-overflow', '-Wno-use-after-free']
elif get_option('unity') != 'on'
  warnings += '-Wshadow'
endif
if cxx.get_id() == 'gcc'
  warnings += '-Wno-restrict'  # the same for overlaps (GCC bug 105651)
  # False reports about the containers of libstdc++ and Abseil, after inlining.
  warnings += ['-Wno-maybe-uninitialized', '-Wno-stringop-overread']
else
  # -Wconversion as GCC means it; and Debian's libraries use what the standard deprecates.
  warnings += ['-Wno-sign-conversion', '-Wno-deprecated-declarations']
endif
# Blocks include their files by absolute paths. Without these, what one clone has compiled serves any other.
paths = '-ffile-prefix-map=@0@/../='.format(meson.project_build_root())
add_project_arguments(cxx.get_supported_arguments(warnings), paths, '-fno-rtti', language: 'cpp')
# The libraries are position independent for libmartlet. Without this, none of their functions could be inlined.
add_project_arguments('-fno-semantic-interposition', language: 'cpp')
if get_option('b_sanitize').contains('undefined')
  # Clang would give a function one trap for all its checks of a kind, and the report no line.
  add_project_arguments(cxx.get_supported_arguments('-fno-sanitize-merge'), language: 'cpp')
endif
copy_file = ['cp', '-p', '@INPUT@', '@OUTPUT@']
tests_with_asan = get_option('tests') and get_option('b_sanitize').contains('address')
if tests_with_asan and cxx.get_id() == 'clang' and not get_option('fuzzers')
  # Counters that guide the suite `fuzzing`. The copy has the same path in each clone, as ccache needs.
  configure_file(input: 'tests/fuzz/guided.txt', output: 'guided.txt', command: copy_file)
  add_project_arguments('-fsanitize-coverage=inline-8bit-counters', '-fsanitize-coverage-allowlist=guided.txt',
    language: 'cpp')
endif

# -O3 is for the path of a message. Code that runs for a start, a reload or a question compiles in half the
# time with -O1, and code that waits for a disk in three quarters with -O2.
cold_options = get_option('optimization') == '3' ? ['optimization=1'] : []
warm_options = get_option('optimization') == '3' ? ['optimization=2'] : []
# Each block instantiates the templates of its headers again, which costs GCC up to six seconds in the upper layers.
# So a library there is one block, except in unoptimized builds, where smaller blocks make a change quicker to try.
one_block = get_option('optimization') == '0' ? [] : ['unity_size=1000']
if cxx.get_id() == 'gcc' and get_option('unity') == 'on' and get_option('optimization') != '0'
  # The same code in less time and more memory: GCC collects its own garbage only at twice this size.
  add_project_arguments('--param=ggc-min-heapsize=1572864', language: 'cpp')
endif

# As shared libraries these would need the host's libstdc++, or a later glibc than the tarball may ask for.
static_if_portable = get_option('portable') ? {'static': true} : {}
threads_dep = dependency('threads')
if get_option('tests')
  wait_symbol = '_ZNSt8__detail11__wait_implEPKvRNS_16__wait_args_baseE'
  # Declared in other builds too, for clang-tidy.
  tsan_waits_lib = static_library('tsan_waits', 'tests/support/tsan_waits.cpp',
    cpp_args: '-DWAIT_SYMBOL="' + wait_symbol + '"', build_by_default: false)
  if get_option('b_sanitize') == 'thread'
    threads_dep = declare_dependency(link_with: tsan_waits_lib, link_args: '-Wl,--wrap=' + wait_symbol,
      dependencies: threads_dep)
  endif
endif
uring_dep = dependency('liburing', version: '>=2.3', include_type: 'system')
openssl_dep = dependency('openssl', version: '>=3.0', include_type: 'system')
sodium_dep = dependency('libsodium', include_type: 'system')
crypt_dep = cxx.find_library('crypt', kwargs: static_if_portable)
cli11_dep = dependency('CLI11', include_type: 'system')
rapidjson_dep = dependency('RapidJSON', include_type: 'system')
zlib_dep = dependency('zlib', include_type: 'system')
snappy_dep = dependency('snappy', include_type: 'system', kwargs: static_if_portable)
isal_dep = dependency('libisal', include_type: 'system')
absl_map_dep = dependency('absl_flat_hash_map', include_type: 'system', kwargs: static_if_portable)
absl_time_dep = dependency('absl_time', include_type: 'system', kwargs: static_if_portable)
absl_status_dep = dependency('absl_statusor', include_type: 'system', kwargs: static_if_portable)
# Debian's mimalloc has no pkg-config file, so it is looked up as a library.
mimalloc_dep = cxx.find_library('mimalloc', has_headers: 'mimalloc.h', required: false)
if get_option('mimalloc').disabled()
  mimalloc_dep = dependency('', required: false)
elif not mimalloc_dep.found()
  mimalloc_dep = dependency('mimalloc', required: get_option('mimalloc'))
endif

public_inc = include_directories('include')
subdir('src')

older_glibc_lib = static_library('older_glibc', 'tools/packaging/older_glibc.cpp', build_by_default: false)
portable_dep = declare_dependency()
if get_option('portable')
  portable_dep = declare_dependency(link_whole: older_glibc_lib, link_args: '-static-libstdc++')
elif get_option('system_libstdcxx') != ''
  # Hidden, because the system's Abseil and Snappy bring the system's libstdc++ into the process.
  portable_dep = declare_dependency(link_args: ['-static-libstdc++', '-Wl,--exclude-libs,libstdc++.a'])
endif

# Declared here so that it lands in the top of the build directory.
martlet_server = executable('martlet-server', 'src/main.cpp',
  # Of a template that several libraries instantiate, the linker keeps the first copy: these have the fastest.
  link_whole: [delivery_lib, shard_lib, jetstream_lib, store_lib],
  dependencies: [precompiled_dep, server_dep, mimalloc_dep, portable_dep],
  override_options: cold_options,
  install: true)
if get_option('companion')
  martlet_cli = executable('martlet', 'src/companion/cli/main.cpp',
    dependencies: [cli_dep, mimalloc_dep, portable_dep],
    override_options: cold_options,
    install: true)
  data_cli = martlet_cli
elif tests_with_asan
  # Only for the tests of the commands that move and delete data.
  data_cli = executable('martlet', 'src/companion/cli/main.cpp', dependencies: cli_dep)
endif

subdir('tools/packaging')

if get_option('tests')
  subdir('tests')
endif
if get_option('benchmarks')
  subdir('bench')
endif
