#include "ops/upgrade_command.h"

#include <gtest/gtest.h>

namespace martlet::ops {
namespace {

constexpr uint64_t kReservedMs = UpgradeReservation::kDurationMs;

TEST(UpgradeCommandBody, IsReadAsItWasWritten) {
  const UpgradeCommand command = {UpgradeCommand::Action::kUpgrade, "a \"holder\"", 7};
  EXPECT_EQ(UpgradeCommand::Read(command.Write()).value(), command);
}

TEST(UpgradeCommandBody, RefusesWhatIsIncompleteOrUnknown) {
  for (const char* const body :
       {"", "[]", "{}", R"({"action":"upgrade","holder":"h"})", R"({"action":"upgrade","id":1})",
        R"({"action":"restart","holder":"h","id":1})", R"({"action":"check","holder":7,"id":1})",
        R"({"action":"check","holder":"h","id":1073741824})",
        R"({"action":"check","holder":"h","id":1,"binary":"/bin/true"})",
        R"({"action":"check","holder":"h","id":1} x)"}) {
    EXPECT_FALSE(UpgradeCommand::Read(body).ok()) << body;
  }
}

TEST(UpgradeReservation, EndsUnlessItIsRenewed) {
  UpgradeReservation reservation;
  EXPECT_TRUE(reservation.Take("one", 0));
  EXPECT_TRUE(reservation.Take("one", 10));
  EXPECT_FALSE(reservation.Take("other", kReservedMs + 9));
  EXPECT_TRUE(reservation.Take("other", kReservedMs + 10));
  EXPECT_FALSE(reservation.Take("one", kReservedMs + 10));
}

TEST(UpgradeReservation, IsReleasedOnlyByItsHolder) {
  UpgradeReservation reservation;
  EXPECT_TRUE(reservation.Take("one", 0));
  reservation.Release("other");
  EXPECT_FALSE(reservation.Take("other", 1));
  reservation.Release("one");
  EXPECT_TRUE(reservation.Take("other", 1));
}

}  // namespace
}  // namespace martlet::ops
