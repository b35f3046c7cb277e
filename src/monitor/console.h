// The files of the console, which are part of the program.
#pragma once

#include <string>
#include <string_view>

#include "http/response.h"

namespace martlet::monitor {

struct ConsoleQuery {
  std::string file;  // empty: the page
};

/// 404 for an unknown name.
http::Response ConsoleFile(std::string_view name);

}  // namespace martlet::monitor
