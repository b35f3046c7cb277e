// What an embedded server must not do to the program around it.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <new>
#include <string>
#include <string_view>
#include <sys/resource.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "embedded.h"
#include "failing_allocator.h"

namespace martlet {
namespace {

std::string ProcessSettings() {
  std::string text = std::filesystem::current_path();
  std::ifstream status("/proc/thread-self/status");
  for (std::string line; std::getline(status, line);) {
    for (const char* key : {"Name", "Umask", "Sig", "Cpus_allowed", "VmLck", "THP"}) {
      if (line.starts_with(key) && !line.starts_with("SigQ")) text += "\n" + line;
    }
  }
  std::ifstream limits("/proc/self/limits");
  text.append(std::istreambuf_iterator<char>(limits), {});
  return text + (std::get_new_handler() == nullptr ? "" : "new handler");
}

auto Entries(const char* directory) {
  return std::distance(std::filesystem::directory_iterator(directory), {});
}

// Runs `check` in a new process, which no earlier test has changed, and expects no output.
void ExpectInNewProcess(void (*check)()) {
  testing::GTEST_FLAG(death_test_style) = "threadsafe";
  const auto run = [check] {
    std::fflush(stdout);
    ::dup2(STDERR_FILENO, STDOUT_FILENO);
    std::thread([] {}).join();  // the C library installs a handler with the first thread
    check();
    const testing::TestResult& result =
        *testing::UnitTest::GetInstance()->current_test_info()->result();
    for (int i = 0; i < result.total_part_count(); ++i) {
      std::puts(result.GetTestPartResult(i).message());
    }
    std::fflush(stdout);
    std::_Exit(0);
  };
  EXPECT_EXIT(run(), testing::ExitedWithCode(0), testing::Eq(""));
}

TEST(HostProgram, KeepsItsSettingsAndSeesNoOutput) {
  ExpectInNewProcess([] {
    rlimit files{};
    ::getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = 256;
    ::setrlimit(RLIMIT_NOFILE, &files);
    std::signal(SIGPIPE, SIG_DFL);
    const std::string before = ProcessSettings();
    Options options = OnLoopback();
    options.tuning.control_cpus = {::sched_getcpu()};
    Server server;
    ASSERT_EQ(StartAndWait(server, options), "");
    Talker(server).Say("NONSENSE\r\n");
    EXPECT_EQ(ProcessSettings(), before);
    EXPECT_FALSE(server.Stop(kWait));
    EXPECT_EQ(ProcessSettings(), before);
  });
}

TEST(HostProgram, GetsItsOwnSignalsButNoSigpipeOfTheServer) {
  ExpectInNewProcess([] {
    std::signal(SIGPIPE, SIG_DFL);
    Server server({.log = [](LogSeverity, std::string_view) { std::raise(SIGPIPE); }});
    ASSERT_EQ(StartAndWait(server), "");
    sigset_t signals;
    ::sigemptyset(&signals);
    ::sigaddset(&signals, SIGTERM);
    ::sigaddset(&signals, SIGPIPE);
    ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    // The kernel gives them to any thread that has not blocked them, which ends the process.
    ::kill(::getpid(), SIGTERM);
#ifndef __SANITIZE_THREAD__  // its own thread does not block this one
    ::kill(::getpid(), SIGPIPE);
#endif
    EXPECT_THAT(Talker(server).Say(), testing::HasSubstr("PONG"));
    EXPECT_FALSE(server.Stop(kWait));
    ::sigpending(&signals);
    EXPECT_TRUE(::sigismember(&signals, SIGTERM));
  });
}

TEST(HostProgram, SurvivesAServerThatRunsOutOfMemory) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  GTEST_SKIP() << "the sanitizer's operator new is linked into this program and cannot be wrapped";
#endif
  ExpectInNewProcess([] {
    {
      Server server;
      ASSERT_EQ(StartAndWait(server), "");
      FailAllocationsOfShards(true);
      int fd = -1;
      (void)server.Connect(fd);  // a shard may have failed already
      EXPECT_TRUE(Eventually([&] { return server.state() == Server::State::kFailed; }));
      FailAllocationsOfShards(false);
      const Error error = server.Stop(kWait);
      EXPECT_EQ(error.code, Error::Code::kFault);
      EXPECT_EQ(error.message, "out of memory");
    }
    Server next;
    ASSERT_EQ(StartAndWait(next), "");
    EXPECT_THAT(Talker(next).Say(), testing::HasSubstr("PONG"));
  });
}

TEST(HostProgram, GetsAllDescriptorsAndThreadsBack) {
  ExpectInNewProcess([] {
    const auto descriptors = Entries("/proc/self/fd");
    const auto threads = Entries("/proc/self/task");
    Options options = OnLoopback();
    options.http_port = options.cluster.port = options.websocket.port = options.mqtt.port = -1;
    options.server_name = "one";
    Server server;
    ASSERT_EQ(StartAndWait(server, options), "");
    const BoundPorts ports = server.ports();
    EXPECT_GT(std::min({ports.client, ports.websocket, ports.cluster, ports.monitor, ports.mqtt}),
              0);
    Talker(server).Say();
    EXPECT_FALSE(server.Stop(kWait));
    EXPECT_EQ(Entries("/proc/self/fd"), descriptors);
    EXPECT_TRUE(Eventually([&] { return Entries("/proc/self/task") <= threads; }));
  });
}

}  // namespace
}  // namespace martlet
