#include "services/history/explanation/cause/evidence.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "services/history/explanation/record/scene.h"

namespace kubus::explanation {
namespace {

// Weighs a change of a ConfigMap's key against the output of a crash.
Strength strength_of(const std::string& key, const char* value, const std::string& output,
                     const Program& program = {}, bool of_backend = false) {
  Object pod = object_from(schema::builtin_kind("", "pods"), boost::json::parse(R"({
    "metadata":{"name":"web"},"spec":{"volumes":[{"name":"d","hostPath":{"path":"/srv"}}],
    "containers":[{"name":"c","volumeMounts":[{"name":"d","mountPath":"/data"}]}]}})")
                                                                 .as_object());
  Case problem{{}, pod, kCrash, "exit code 137\n" + output};
  problem.finding.pod = pod;
  problem.finding.set_message("exit code 137");
  Suspect suspect;
  suspect.of_backend = of_backend;
  suspect.change.object = {&schema::builtin_kind("", "configmaps"), "", "settings"};
  suspect.change.fields = {{"data." + key, "old", value}};
  weigh(problem, clues_of(problem), program, &suspect);
  return suspect.strength;
}

TEST(Evidence, CountsWhatAnErrorNames) {
  EXPECT_EQ(strength_of("COLOR", "teal", "unknown color 'teal'"), Strength::kValueNamed);
  EXPECT_EQ(strength_of("COLOR", "teal", "unknown color teal"), Strength::kFits);
  EXPECT_EQ(strength_of("POOL_SIZE", "0", "fatal: POOL_SIZE must be positive"), Strength::kNamed);
  EXPECT_EQ(strength_of("LISTEN", "8O", "httpd: bad address '8O'"), Strength::kFits);
}

TEST(Evidence, BlamesNobodyForACommonWordOrANumber) {
  EXPECT_EQ(strength_of("RATE_LIMIT", "9", "error: rate limit reached"), Strength::kOpen);
  EXPECT_EQ(strength_of("START_PAGE", "orders", "panic: no orders"), Strength::kOpen);
  EXPECT_EQ(strength_of("MAIL_USER", "post", "error: 401 Unauthorized"), Strength::kOpen);
  EXPECT_EQ(strength_of("ROWS", "500", "error: 500 orders are late"), Strength::kOpen);
  EXPECT_EQ(strength_of("LEVEL", "error", R"({"level":"error"})"), Strength::kOpen);
}

TEST(Evidence, IgnoresWhatIsOnlyPrinted) {
  for (const char* output :
       {"color teal", "color teal\npanic: no orders", "[teal] db: connection refused"})
    EXPECT_LT(strength_of("COLOR", "teal", output), Strength::kDiffers) << output;
  EXPECT_EQ(strength_of("COLOR", "teal", "fatal: no orders (teal)"), Strength::kOpen);
  EXPECT_EQ(strength_of("TAG", "v2.1", "v2.1 up\nv2.1 serves\nv2.1 fatal: no orders"),
            Strength::kOpen);
  EXPECT_LT(strength_of("COUNT", "137", "panic: no orders"), Strength::kDiffers);
}

TEST(Evidence, BlamesAnAddressOnlyIfItIsNewAndTheErrorHasIt) {
  EXPECT_EQ(strength_of("DOCS_URL", "http://docs/", "download timed out"), Strength::kPlausible);
  EXPECT_EQ(strength_of("URL", "http://docs/", "docs:80 timed out"), Strength::kValueNamed);
  EXPECT_EQ(strength_of("URL", "http://docs/", "docs:80 timed out", {.earlier = "docs"}),
            Strength::kPlausible);
}

TEST(Evidence, CountsALimitThatABackendNamesInItsAnswer) {
  const char* answer = "error: OOM command not allowed when used memory > 'maxmemory'";
  EXPECT_EQ(strength_of("maxmemory", "1kb", answer, {}, true), Strength::kNamed);
  EXPECT_LT(strength_of("maxmemory", "1kb", answer), Strength::kDiffers) << "the caller's own";
}

TEST(Evidence, TakesNoUsageTextForARefusedLogin) {
  EXPECT_EQ(symptom_in(failure_lines("Usage: httpd\n\t-r REALM\tBasic Authentication")),
            Symptom::kOther);
}

TEST(Evidence, BlamesNoSettingForAFileOfTheNodeUnlessItIsNamed) {
  Program program{.has_unrecorded_inputs = true};
  EXPECT_EQ(strength_of("FILE", "new", "can't open /data/ledger", program), Strength::kOpen);
  EXPECT_EQ(strength_of("FILE", "ledger.db", "can't open /data/ledger.db", program),
            Strength::kValueNamed);
}

TEST(Clues, KeepTheLinesThatContinueAnError) {
  EXPECT_EQ(last_error_in("Traceback:\n  File \"a.py\", line 5\nScannerError: not allowed here\n"
                          "  in \"/conf/a.yaml\", line 3, column 13\n"),
            "ScannerError: not allowed here in \"/conf/a.yaml\", line 3, column 13");
  EXPECT_EQ(last_error_in("IllegalStateException: closed\n\tat Main.run(Main.java:7)\n"),
            "IllegalStateException: closed");
  EXPECT_EQ(failure_lines("10.0.0.1 - - [28/Dec/2026] \"GET /errors HTTP/1.1\" 503 -\n"), "");
}

TEST(Clues, FindTheMessageInIndentedJson) {
  EXPECT_EQ(last_error_in("{\n  \"msg\": \"Exec format error\",\n  \"level\": \"error\"\n}\n"),
            R"("msg": "Exec format error",)");
}

TEST(Clues, SkipTheClosingWordsOfASupervisor) {
  EXPECT_EQ(last_error_in("OperationalError: no such role\n[ERROR] Worker exited with code 3\n"
                          "[ERROR] Shutting down: Master\n[ERROR] Worker failed to boot.\n"),
            "OperationalError: no such role");
  EXPECT_EQ(last_error_in("up\n[ERROR] Worker failed to boot.\n"),
            "[ERROR] Worker failed to boot.");
}

TEST(Clues, ReadTheStatusOfAnAnswerAndNoOtherNumber) {
  EXPECT_EQ(symptom_in("curl: (22) The requested URL returned error: 401"), Symptom::kRejected);
  EXPECT_EQ(symptom_in("502 Server Error for url"), Symptom::kBadAnswer);
  EXPECT_EQ(symptom_in("error: 5001 orders are open, 503 of them late"), Symptom::kOther);
}

}  // namespace
}  // namespace kubus::explanation
