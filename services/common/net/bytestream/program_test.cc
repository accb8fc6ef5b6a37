// Real child processes as streams.
#include "services/common/net/bytestream/program.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <filesystem>
#include <string>
#include <utility>

#include "services/common/host/os/files.h"

namespace kubus::stream {
namespace {

std::string lines_of_shell(const std::string& script, ProgramOptions options) {
  std::string out;
  options.argv = {"/bin/sh", "-c", script};
  options.third_descriptor = true;
  options.on_line = [&](std::string_view line) { out.append(line).append("\n"); };
  boost::asio::io_context loop;
  auto program = start_program(loop, std::move(options));
  if (!program) return program.error().message;
  (*program)->listen({});
  loop.run();
  return out;
}

TEST(Program, ReadsButDoesNotFollowTheLinksInAGuardedDirectory) {
  if (::geteuid() != 0) GTEST_SKIP() << "needs root";
  namespace fs = std::filesystem;
  std::string top = ::testing::TempDir() + "links-" + std::to_string(::getpid());
  fs::create_directories(top + "/claim");
  ASSERT_TRUE(write_file(top + "/secret", "of the node\n"));
  ASSERT_TRUE(write_file(top + "/claim/file", "of the Pod\n"));
  fs::create_directory_symlink("..", top + "/claim/link");
  const std::string script = "cat claim/file; readlink claim/link; cat claim/link/secret 2>&-";
  EXPECT_EQ(lines_of_shell(script, {.argv = {}, .directory = top, .without_links = top + "/claim"}),
            "of the Pod\n..\n");
  EXPECT_EQ(lines_of_shell(script, {.argv = {}, .directory = top}),
            "of the Pod\n..\nof the node\n");
  EXPECT_THAT(lines_of_shell(script, {.argv = {}, .without_links = top + "/missing"}),
              ::testing::HasSubstr("can't get mounts"));
  fs::remove_all(top);
}

}  // namespace
}  // namespace kubus::stream
