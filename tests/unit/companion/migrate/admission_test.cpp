#include "companion/migrate/admission.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace martlet::migrate {
namespace {

JsonObject ObjectWith(const std::string& members) {
  return JsonObject::Read("{" + members + "}").value_or(JsonObject());
}

StreamFacts ThreeCopies(const std::string& more = "") {
  return {"S",
          ObjectWith(R"("name":"S","retention":"limits","num_replicas":3,"max_bytes":40)" + more)};
}

constexpr char kOnlyR3[] = R"("tiers":{"R3":{"limits":{"max_storage":100}}})";

TEST(Admission, ATierCountsOneCopyAndAPlainAccountAll) {
  TargetAccount tiered(ObjectWith(kOnlyR3), {});
  EXPECT_EQ(tiered.Admit(ThreeCopies()), "");
  EXPECT_EQ(tiered.Admit(ThreeCopies()), "");
  EXPECT_FALSE(tiered.AdmitSpareBytes(ThreeCopies()));
  EXPECT_THAT(tiered.Admit(ThreeCopies()), testing::HasSubstr("120 bytes"));
  tiered.Release(ThreeCopies());
  EXPECT_TRUE(tiered.AdmitSpareBytes(ThreeCopies()));
  TargetAccount plain(ObjectWith(R"("limits":{"max_storage":100})"), {});
  EXPECT_THAT(plain.Admit(ThreeCopies()), testing::HasSubstr("120 bytes"));
}

TEST(Admission, NamesAMissingTierOfEitherSide) {
  EXPECT_THAT(TargetAccount(ObjectWith(kOnlyR3), {"", "", 5}).Admit(ThreeCopies()),
              testing::HasSubstr("no tier R5"));
  EXPECT_THAT(ObstacleOnSource(ObjectWith(kOnlyR3), ThreeCopies()), testing::HasSubstr("tier R1"));
}

TEST(Admission, NamesASettingThatTheTargetDoesNotKnow) {
  EXPECT_THAT(TargetAccount({}, {}).Admit(ThreeCopies(R"(,"of_tomorrow":1)")),
              testing::HasSubstr("of_tomorrow"));
}

}  // namespace
}  // namespace martlet::migrate
