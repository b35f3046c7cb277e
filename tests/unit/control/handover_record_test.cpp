// The fields, the file and the role of src/handover.
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <string>
#include <sys/stat.h>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

#include "handover/fields.h"
#include "handover/record_file.h"
#include "handover/role.h"

namespace martlet::handover {
namespace {

using namespace std::string_literals;

Writer OneOfEach() {
  Writer out;
  {
    const Writer::Group group(out);
    out.Number(300);
    out.Signed(-2);
    out.Flag(true);
    out.Text("a\0b"s);
    out.Texts({"x", ""});
    out.Descriptor(5);
    out.Descriptor(-1);
  }
  return out;
}

TEST(HandoverFields, HaveTheEncodingOfFormat1) {
  EXPECT_EQ(OneOfEach().bytes(),
            "g\x1b\0\0\0\0n\xac\x02i\x03n\x01t\x03"
            "a\0bg\x05\0\0\0\0t\x01xt\0d\x06"
            "d\0"s);
}

TEST(HandoverFields, ComeBackAsWritten) {
  Writer out = OneOfEach();
  out.Number(UINT64_MAX);
  out.Signed(INT64_MIN);
  out.Signed(INT64_MAX);
  EXPECT_EQ(out.descriptors(), std::vector<int>{5});

  Failure failure;
  Reader in(out.bytes(), failure);
  Reader group = in.Group();
  EXPECT_EQ(in.Number(), UINT64_MAX);
  EXPECT_EQ(in.Signed(), INT64_MIN);
  EXPECT_EQ(in.Signed(), INT64_MAX);
  EXPECT_EQ(group.Number(300), 300U);
  EXPECT_EQ(group.Signed(), -2);
  EXPECT_TRUE(group.Flag());
  EXPECT_EQ(group.Text(), "a\0b"s);
  EXPECT_EQ(group.Texts(), (std::vector<std::string>{"x", ""}));
  EXPECT_EQ(group.Descriptor(), 5);
  EXPECT_EQ(group.Descriptor(), -1);
  EXPECT_FALSE(group.more() || in.more());
  EXPECT_EQ(failure.reason, "");
}

TEST(HandoverFields, AppendedOnesAreSkippedAndMissingOnesAreEmpty) {
  Writer out = OneOfEach();
  out.Text("next");
  Failure failure;
  Reader in(out.bytes(), failure);
  EXPECT_EQ(in.Group().Number(), 300U);
  EXPECT_EQ(in.Text(), "next");
  EXPECT_EQ(in.Number(), 0U);
  EXPECT_EQ(in.Signed(), 0);
  EXPECT_EQ(in.Text(), "");
  EXPECT_EQ(in.Descriptor(), -1);
  EXPECT_FALSE(in.Group().more());
  EXPECT_EQ(failure.reason, "");
}

TEST(HandoverFields, AWrongTypeFailsAllReadersAndIsReportedOnce) {
  static int calls;
  calls = 0;
  Writer out = OneOfEach();
  out.Number(7);
  Failure failure = {.handler = [](std::string_view) { ++calls; }};
  Reader in(out.bytes(), failure);
  EXPECT_EQ(in.Group().Text(), "");
  EXPECT_FALSE(in.more());
  EXPECT_EQ(in.Number(), 0U);
  in.Fail("another reason");
  EXPECT_EQ(failure.reason, "invalid hand-over record: a field has the wrong type");
  EXPECT_EQ(calls, 1);
}

TEST(HandoverFields, AFailureInAnIsolatedItemCostsOnlyThatItem) {
  Writer out = OneOfEach();
  out.Number(7);
  Failure failure = {.handler = [](std::string_view) { ADD_FAILURE(); }};
  Reader in(out.bytes(), failure);
  EXPECT_TRUE(in.Isolate([](Reader& outer) {
    EXPECT_FALSE(outer.Group().Isolate([](Reader& inner) { inner.Fail("first"); }));
  }));
  EXPECT_FALSE(in.IsolateNext([](Reader& item) { item.Group().Text(); }));
  EXPECT_EQ(in.Number(), 7U);
  EXPECT_EQ(failure.DescribeLosses(), "left out 2 of its items: invalid hand-over record: first");
}

TEST(HandoverFields, ValuesOutOfRangeFail) {
  const auto fails = [](const std::string& bytes, void (*read)(Reader&)) {
    Failure failure;
    Reader in(bytes, failure);
    read(in);
    return failure.reason.ends_with("too large");
  };
  EXPECT_TRUE(fails("n\x02", [](Reader& in) { in.Flag(); }));
  EXPECT_TRUE(fails("n\x80\x02", [](Reader& in) { in.As<uint8_t>(); }));
  EXPECT_TRUE(fails("n\x03", [](Reader& in) { in.Enum(Role::Kind::kBack); }));
  EXPECT_TRUE(fails("d\x80\x80\x80\x80\x08", [](Reader& in) { in.Descriptor(); }));
}

TEST(HandoverFields, AFieldThatIsCutShortFails) {
  const auto check = [](const std::string& whole, void (*read)(Reader&)) {
    for (size_t size = 1; size <= whole.size(); ++size) {
      Failure failure;
      Reader in(std::string_view(whole).substr(0, size), failure);
      read(in);
      EXPECT_EQ(in.ok(), size == whole.size()) << whole.front() << size;
    }
  };
  check(OneOfEach().bytes(), [](Reader& in) { in.Group(); });
  check("n\xff\xff\x01", [](Reader& in) { in.Number(); });
  check("t\x03xyz", [](Reader& in) { in.Text(); });
}

TEST(HandoverFile, IsPrivateNamelessAndSealed) {
  const base::UniqueFd file = NewMemoryFile("test").value();
  struct stat facts {};
  ASSERT_EQ(::fstat(file.get(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 07777, 0600U);
  EXPECT_EQ(facts.st_nlink, 0U);
  EXPECT_EQ(::fcntl(file.get(), F_GETFD), FD_CLOEXEC);

  const Writer fields = OneOfEach();
  const Writer* const parts[] = {&fields, &fields};
  ASSERT_TRUE(WriteRecord(file.get(), parts).ok());
  EXPECT_EQ(::pwrite(file.get(), "x", 1, 0), -1);
  EXPECT_EQ(errno, EPERM);
  EXPECT_EQ(::ftruncate(file.get(), 0), -1);
  EXPECT_FALSE(WriteRecord(file.get(), parts).ok());

  const MappedRecord record(file.get());
  Failure failure;
  Reader in(record.bytes(), failure);
  EXPECT_EQ(ReadHeader(in), (std::vector{5, 5}));
  for (int part = 0; part < 2; ++part) EXPECT_EQ(in.Group().Number(), 300U);
  EXPECT_EQ(failure.reason, "");
}

TEST(HandoverFile, IsNotReadUnlessSealed) {
  const base::UniqueFd file = NewMemoryFile("test").value();
  ASSERT_EQ(::write(file.get(), "n\x01", 2), 2);
  EXPECT_EQ(MappedRecord(file.get()).bytes(), "");
  EXPECT_EQ(MappedRecord(-1).bytes(), "");
}

TEST(HandoverFile, OnlyTheListedDescriptorsChangeTheirFlag) {
  std::vector<base::UniqueFd> files(4);
  std::vector<int> fds;
  for (base::UniqueFd& file : files) fds.push_back((file = NewMemoryFile("test").value()).get());
  KeepOpen(fds);
  CloseOnExec({fds[3], fds[0], fds[1]});
  for (const int fd : fds) EXPECT_EQ(::fcntl(fd, F_GETFD), fd == fds[2] ? 0 : FD_CLOEXEC);
}

TEST(HandoverFile, AnotherFormatIsRefused) {
  const auto refusal = [](std::string_view magic, uint64_t format) {
    Writer out;
    out.Text(magic);
    out.Number(format);
    Failure failure;
    Reader in(out.bytes(), failure);
    ReadHeader(in);
    return failure.reason;
  };
  EXPECT_EQ(refusal("martlet hand-over", 1), "");
  EXPECT_EQ(refusal("martlet hand-over", 2),
            "invalid hand-over record: it has format 2, and this version reads format 1");
  EXPECT_EQ(refusal("", 1), "invalid hand-over record: it has no header");
}

TEST(HandoverRole, ReadsWhatItWrites) {
  for (const char* text : {"check:3", "take:3:4:5", "back:3:4:", "back:3:4:exec: no such file"})
    EXPECT_EQ(Role::Parse(text).value_or(Role()).Text(), text);
  const Role take = Role::Parse("take:7:8:9").value_or(Role());
  EXPECT_EQ(take.kind, Role::Kind::kTake);
  EXPECT_EQ((std::vector{take.record, take.binary, take.previous}), (std::vector{7, 8, 9}));
}

TEST(HandoverRole, RefusesOtherTextsAndTheStandardDescriptors) {
  for (const char* text : {"", "check", "check:", "check:2", "check:-3", "check:3:4", "checks:3",
                           "check:99999999999", "take:3:4", "take:3:4:0", "back:3:4", "back:3:4x"})
    EXPECT_FALSE(Role::Parse(text)) << text;
}

TEST(HandoverRole, ReplacesTheRoleInTheEnvironment) {
  const std::vector<std::string> expected = Role{.record = 9}.Environment();
  EXPECT_EQ(expected.front(), "MARTLET_HANDOVER=check:9");
  ::setenv(Role::kVariable, "take:3:4:5", 1);
  EXPECT_EQ(Role{.record = 9}.Environment(), expected);
  ::unsetenv(Role::kVariable);
}

}  // namespace
}  // namespace martlet::handover
