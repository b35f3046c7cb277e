// The steps of a redrive, with its reader, against streams that the test plays.
#include "companion/redrive/redrive.h"

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace martlet::redrive {
namespace {

using testing::ElementsAre;
using testing::Key;

Answer Json(const std::string& text) { return {absl::OkStatus(), 0, *client::Members::Read(text)}; }

class Redriving : public testing::Test, public Api {
 public:
  std::vector<Answer> AskAll(const std::vector<Request>& requests) override {
    ++round_trips;
    std::vector<Answer> answers;
    answers.reserve(requests.size());
    for (const Request& request : requests) answers.push_back(Ask(request));
    return answers;
  }
  std::vector<std::vector<Answer>> TakeFurtherAnswers() override {
    return std::vector(std::exchange(unsettled_, 0), further);
  }
  bool IsInterrupted() override { return is_interrupted; }
  int64_t max_payload() const override { return 0; }
  std::string domain() const override { return {}; }

  void Add(uint64_t count, uint64_t step = 1) {
    for (uint64_t i = 0; i < count; ++i) copies[last += step] = true;
  }

  absl::StatusOr<Outcome> Go(size_t batch = 256) {
    return Redrive(*this, *this,
                   {.stream = "DEAD",
                    .batch = batch,
                    .print = [this](const std::string& line) { printed += line; },
                    .progress = [](const Tally&, double) {}});
  }

  static Answer Ack(int sequence) {
    return Json(absl::StrCat(R"({"stream":"S","seq":)", sequence, "}"));
  }

  std::map<uint64_t, bool> copies;
  uint64_t last = 0;
  std::vector<int> published;  // the sequences of the copies
  std::function<Answer(int)> on_publish = &Ack;
  std::vector<Answer> further;  // for each message
  std::function<void()> on_delete;
  absl::Status delete_status;
  uint64_t unreadable = 0;
  std::string created = "first";
  std::string origin_created = "first";  // empty: it is deleted
  std::string printed;
  std::string retention;
  std::vector<std::string> filters;  // of the consumers, one on each page
  bool is_interrupted = false;
  size_t round_trips = 0;
  size_t reads = 0;

 private:
  size_t unsettled_ = 0;
  uint64_t last_stored_ = 0;

  Answer Ask(const Request& request) {
    if (request.subject == "a") {
      ++unsettled_;
      last_stored_ = std::max<uint64_t>(last_stored_, std::stoul(request.body));
      return on_publish(published.emplace_back(std::stoi(request.body)));
    }
    if (request.subject.starts_with("$JS.API.STREAM.INFO.")) {
      const std::string& time = request.subject.ends_with(".S") ? origin_created : created;
      if (time.empty()) return {absl::FailedPreconditionError("not found"), kStreamNotFound};
      return Json(absl::StrCat(R"({"created":")", time, R"(","config":{"subjects":["a"])",
                               retention, R"(},"state":{"consumer_count":2,"last_seq":)",
                               request.subject.ends_with(".S") ? last_stored_ : last, "}}"));
    }
    if (request.subject == "$JS.API.CONSUMER.LIST.S") {
      const auto offset =
          static_cast<size_t>(client::Members::Read(request.body)->Number("offset"));
      return Json(absl::StrCat(R"({"total":)", filters.size(),
                               R"(,"consumers":[{"config":{"ack_policy":"all")", filters.at(offset),
                               "}}]}"));
    }
    if (request.body.empty()) return {absl::FailedPreconditionError("bad request"), 10003};
    const auto sequence = static_cast<uint64_t>(client::Members::Read(request.body)->Number("seq"));
    if (request.subject == "$JS.API.STREAM.MSG.GET.DEAD") return Get(sequence);
    EXPECT_FALSE(request.is_repeatable);
    if (on_delete) on_delete();
    if (!delete_status.ok()) return {delete_status};
    copies.erase(sequence);
    return Json(R"({"success":true})");
  }

  Answer Get(uint64_t from) {
    ++reads;
    const auto found = copies.lower_bound(from);
    if (found == copies.end()) return {absl::NotFoundError(""), kMessageNotFound};
    if (found->first == unreadable) return {absl::UnavailableError("no answer")};
    return Json(absl::StrCat(
        R"({"message":{"subject":"$DLQ.S.c.a","time":"T","seq":)", found->first, R"(,"data":")",
        absl::Base64Escape(std::to_string(found->first)), R"(","hdrs":")",
        absl::Base64Escape("NATS/1.0\r\nNats-Stream: S\r\nNats-Subject: a\r\n"
                           "Martlet-Consumer: c\r\nMartlet-Reason: term\r\n"
                           "Nats-Request-Info: {\"dead_letter\":true}\r\n\r\n"),
        R"("}})"));
  }
};

TEST_F(Redriving, SendsAllInOrderWithFewRoundTrips) {
  Add(1000);
  EXPECT_EQ(Go().value_or(Outcome::kInterrupted), Outcome::kComplete);
  std::vector<int> expected(1000);
  std::iota(expected.begin(), expected.end(), 1);
  EXPECT_EQ(published, expected);
  EXPECT_TRUE(copies.empty());
  EXPECT_LE(round_trips, 30U);
}

TEST_F(Redriving, WhatPrecedesAnUnreadableCopyIsSent) {
  Add(6);
  unreadable = 4;
  EXPECT_EQ(Go().status().message(), "cannot read DEAD: no answer");
  EXPECT_THAT(published, ElementsAre(1, 2, 3));
}

TEST_F(Redriving, GapsCostFewReads) {
  Add(20, 1'000'000);
  EXPECT_TRUE(Go().ok());
  EXPECT_EQ(published.size(), 20U);
  EXPECT_LE(reads, 80U);
}

TEST_F(Redriving, WhatDiesAgainWaitsForTheNextRun) {
  Add(30);
  copies.erase(30);
  on_publish = [&](int sequence) {
    Add(1);
    return Ack(sequence);
  };
  EXPECT_TRUE(Go(1).ok());
  EXPECT_EQ(published.size(), 29U);
  EXPECT_EQ(copies.begin()->first, 31U);
}

TEST_F(Redriving, OnlyTheAckOfTheOriginDeletesACopy) {
  Add(3);
  on_publish = [](int sequence) {
    if (sequence == 1) return Answer{absl::FailedPreconditionError("full"), 10077};
    return sequence == 2 ? Json(R"({"stream":"OTHER","seq":1})") : Ack(sequence);
  };
  EXPECT_EQ(Go().value_or(Outcome::kComplete), Outcome::kWarnings);
  EXPECT_THAT(copies, ElementsAre(Key(1), Key(2)));
}

TEST_F(Redriving, ARefusalAfterTheAckOfANamesakeKeepsTheCopy) {
  Add(2);
  further = {{absl::FailedPreconditionError("full"), 10077}};
  EXPECT_EQ(Go().value_or(Outcome::kComplete), Outcome::kWarnings);
  EXPECT_EQ(copies.size(), 2U);
}

TEST_F(Redriving, AMissingAckEndsTheRunAfterTheDeletesOfItsBatch) {
  Add(3);
  on_publish = [](int sequence) {
    return sequence == 1 ? Answer{absl::UnavailableError("no answer")} : Ack(sequence);
  };
  EXPECT_FALSE(Go(2).ok());
  EXPECT_THAT(copies, ElementsAre(Key(1), Key(3)));
}

TEST_F(Redriving, AnOriginThatIsDeletedMeanwhileIsNamed) {
  Add(1);
  const std::pair<const char*, Answer> cases[] = {
      {"second", Ack(1)}, {"", Ack(1)}, {"", {absl::UnavailableError("no responders")}}};
  for (const auto& one : cases) {
    origin_created = "first";
    on_publish = [&](int) {
      origin_created = one.first;
      return one.second;
    };
    EXPECT_EQ(Go().value_or(Outcome::kComplete), Outcome::kWarnings);
    EXPECT_THAT(std::exchange(printed, ""), testing::HasSubstr("stream S was deleted"));
    EXPECT_EQ(copies.size(), 1U);
  }
}

TEST_F(Redriving, AFailedDeleteEndsTheRun) {
  Add(3);
  delete_status = absl::PermissionDeniedError("denied");
  EXPECT_EQ(Go(1).status().message(), "#1 was sent, but not deleted from DEAD: denied");
  EXPECT_THAT(published, ElementsAre(1));
}

TEST_F(Redriving, AStreamThatIsCreatedAgainKeepsItsCopies) {
  Add(3);
  on_publish = [&](int sequence) {
    created = "second";
    return Ack(sequence);
  };
  EXPECT_EQ(Go(2).status().message(),
            "#1 was sent, but not deleted from DEAD: the stream was deleted and created again");
  EXPECT_EQ(copies.size(), 3U);
}

TEST_F(Redriving, ADeleteIsRepeatedOnlyInTheSameStream) {
  Add(1);
  int attempts = 0;
  delete_status = absl::UnavailableError("no answer");
  on_delete = [&] {
    if (++attempts == 2) created = "second";
  };
  EXPECT_FALSE(Go().ok());
  EXPECT_EQ(attempts, 2);
}

TEST_F(Redriving, AnInterestStreamNeedsAConsumerForTheSubject) {
  retention = R"(,"retention":"interest")";
  Add(1);
  filters = {R"(,"filter_subject":"b")", R"(,"filter_subjects":["c","d"])"};
  EXPECT_EQ(Go().value_or(Outcome::kComplete), Outcome::kWarnings);
  EXPECT_TRUE(published.empty());
  for (const char* const filter : {R"(,"filter_subjects":["c","*"])", ""}) {
    filters.back() = filter;
    EXPECT_EQ(Go().value_or(Outcome::kWarnings), Outcome::kComplete);
    EXPECT_TRUE(copies.empty());
    Add(1);
  }
}

TEST_F(Redriving, AnInterruptLetsTheBatchFinish) {
  Add(3);
  on_publish = [&](int sequence) {
    is_interrupted = true;
    return Ack(sequence);
  };
  EXPECT_EQ(Go(2).value_or(Outcome::kComplete), Outcome::kInterrupted);
  EXPECT_THAT(copies, ElementsAre(Key(3)));
}

}  // namespace
}  // namespace martlet::redrive
