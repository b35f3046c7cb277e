# Only the header: the library is loaded when a configuration names an S3 bucket.
curl_header_dep = dependency('libcurl', version: '>=7.75').partial_dependency(compile_args: true, includes: true)
# Compiled in management_lib; src/meson.build says why.
bucket_sources = files(
  'bucket.cpp',
  'credentials.cpp',
  'curl_session.cpp',
  'file_bucket.cpp',
  'location.cpp',
  'plain_errors.cpp',
  'role_credentials.cpp',
  'role_protocol.cpp',
  's3_bucket.cpp',
  's3_responses.cpp',
  'signature.cpp',
  'workers.cpp')
