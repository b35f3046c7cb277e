# A process needs one operator new and one record of exceptions. So the library shares its host's libstdc++,
# and takes from the compiler's static one only the functions which that lacks.
runtime_args = get_option('system_libstdcxx') == '' ? [] : [get_option('system_libstdcxx'), '-static-libstdc++']

# The same objects as in martlet-server, without mimalloc. The linker hides their symbols.
martlet_lib = shared_library('martlet',
  'exchange.cpp',
  'given_options.cpp',
  'public_server.cpp',
  dependencies: [server_dep, extras_dep],
  # nodelete: a thread that waits for a name server can outlive its server, and needs its code.
  link_args: ['-Wl,--version-script=' + meson.current_source_dir() / 'exports.map', '-Wl,-z,nodelete',
              runtime_args],
  link_depends: 'exports.map',
  # The runtime of a sanitizer is in the program.
  override_options: cold_options + (get_option('b_sanitize') == 'none' ? [] : ['b_lundef=false']),
  # Options is plain data, so any release can change the binary interface.
  soversion: meson.project_version(),
  install: true)

install_headers(
  '../../include/martlet/access_options.h',
  '../../include/martlet/options.h',
  '../../include/martlet/server.h',
  '../../include/martlet/version.h',
  subdir: 'martlet')

# Given the target, Meson would list its dependencies, and programs would need their headers' packages.
import('pkgconfig').generate(
  name: 'martlet',
  description: 'An embeddable NATS server (C++20)',
  libraries: ['-L${libdir}', '-lmartlet'])
