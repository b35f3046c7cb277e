// Forward declarations of CLI11 for headers, because the library takes seconds to compile.
#pragma once

namespace CLI {  // NOLINT(readability-identifier-naming): the library's

class App;
class Option;

}  // namespace CLI
