#include "test_data.h"

namespace martlet {

std::string TestDataPath(const std::string& path) { return UNIT_TESTS_DIRECTORY "/" + path; }

}  // namespace martlet
