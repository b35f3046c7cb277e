# Only the header: the library is loaded when a configuration names an S3 bucket.
curl_header_dep = dependency('libcurl', version: '>=7.75').partial_dependency(compile_args: true, includes: true)
bucket_lib = static_library('bucket',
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
  'workers.cpp',
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, base_dep, json_dep, openssl_dep, absl_time_dep, curl_header_dep])
bucket_dep = declare_dependency(link_with: bucket_lib, dependencies: [base_dep, json_dep, openssl_dep])
