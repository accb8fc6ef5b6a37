#include "cli/output/redacted_text.h"

#include <gtest/gtest.h>

namespace kubus::cli {
namespace {

TEST(RedactedText, HasNoCredentials) {
  EXPECT_EQ(redacted_text("horse, horse", {"", "horse"}), "[redacted], [redacted]");
  EXPECT_EQ(redacted_text("nats://link:a@b@host:1 x", {}), "nats://[redacted]@host:1 x");
  EXPECT_EQ(redacted_text("\"Bearer abc.def\" eyJh.eyJz.c2ln", {}),
            "\"Bearer [redacted]\" [redacted]");
  EXPECT_EQ(redacted_text("BEGIN PRIVATE KEY-----\nMIG\n-----END PRIVATE KEY-----\nx", {}),
            "BEGIN [redacted]\nx");
  EXPECT_EQ(redacted_text("BEGIN PRIVATE KEY-----\nMIG", {}), "BEGIN [redacted]");
}

TEST(RedactedText, KeepsEverythingElse) {
  for (const char* text : {"", "https://host/web@sha256:1 by a@b", "unix://"})
    EXPECT_EQ(redacted_text(text, {"horse"}), text);
}

}  // namespace
}  // namespace kubus::cli
