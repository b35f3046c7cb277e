console_files = []
foreach name : ['index.html', 'console.css', 'main.js', 'data.js', 'format.js', 'widgets.js', 'views.js',
                'connection_views.js', 'history.js', 'incident_views.js', 'routes.js', 'stream_views.js']
  text = import('fs').read('console' / name)
  console_files += '{"' + name + '", {R"file(' + text + ')file"}},'
endforeach
configure_file(input: 'console_files.h.in', output: 'console_files.h', configuration: {'FILES': '\n'.join(console_files)})

monitor_lib = static_library('monitor',
  'account_definition.cpp',
  'accounts.cpp',
  'client_command.cpp',
  'connz.cpp',
  'console.cpp',
  'diagnoses.cpp',
  'diagz.cpp',
  'empty_pages.cpp',
  'endpoints.cpp',
  'exporter_metrics.cpp',
  'gateway_health.cpp',
  'gatewayz.cpp',
  'go_values.cpp',
  'healthz.cpp',
  'history.cpp',
  'jsz.cpp',
  'leafz.cpp',
  'link_interest.cpp',
  'query.cpp',
  'raftz.cpp',
  'remotes.cpp',
  'routez.cpp',
  'server_metrics.cpp',
  'statsz.cpp',
  'subscriber_count.cpp',
  'subscription_json.cpp',
  'subsz.cpp',
  'summary.cpp',
  'system_requests.cpp',
  'varz.cpp',
  override_options: cold_options + one_block,
  dependencies: [precompiled_dep, accounts_dep, http_dep, metrics_dep])
monitor_dep = declare_dependency(link_with: monitor_lib, dependencies: [accounts_dep, http_dep, metrics_dep])
