#include "monitor/console.h"

#include "monitor/console_files.h"

namespace martlet::monitor {

http::Response ConsoleFile(std::string_view name) {
  if (name.empty()) name = "index.html";
  for (const auto& [own, text] : kConsoleFiles) {
    if (own != name) continue;
    return {.type = name.ends_with(".js")    ? "text/javascript; charset=utf-8"
                    : name.ends_with(".css") ? "text/css; charset=utf-8"
                                             : http::kHtmlType,
            .no_sniff = true,
            .body = std::string(text),
            // Even markup that got into the page could neither run nor reach another site.
            .security_policy =
                "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
                "img-src data:; base-uri 'none'; form-action 'none'; require-trusted-types-for "
                "'script'"};
  }
  return http::NotFound();
}

}  // namespace martlet::monitor
