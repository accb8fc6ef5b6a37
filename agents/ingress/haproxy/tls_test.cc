// Client certificates and TLS to backends, with a real haproxy, curl and openssl.
#include <fmt/format.h>

#include <ctime>
#include <fstream>

#include "agents/ingress/config/test_socket.h"
#include "agents/ingress/routing/tls_secret.h"
#include "agents/ingress/testing/frontends.h"
#include "agents/ingress/testing/objects.h"
#include "services/common/host/pki/pki.h"

namespace kubus::ingress {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;

// The clients are ann of our authority, and eve of theirs. Both authorities have the same name.
struct TlsTest : testing::FrontendTest {
  TlsTest() {
    std::ofstream(folder + "/ann") << joined(ann);
    std::ofstream(folder + "/eve")
        << joined(*pki::issue(theirs, {.common_name = "eve", .now_unix_seconds = now}));
  }
  ~TlsTest() override { std::filesystem::remove_all(folder); }

  static std::string joined(const pki::KeyPair& pair) {
    return pair.certificate_pem + pair.key_pem;
  }
  std::string for_server(const std::string& name) const {
    return joined(*pki::issue(
        ours, {.common_name = name, .dns_names = {name}, .server = true, .now_unix_seconds = now}));
  }
  ClientGuard& guard(const std::string& host, const pki::KeyPair& authority,
                     const std::string& path = "/", uint16_t port = 0) {
    model.handshakes.push_back({port, host, authority.certificate_pem});
    return site(host, path, port)
        .guards.client.emplace(ClientGuard{.authority = authority.certificate_pem});
  }
  std::string visit(const std::string& page, const std::string& client = "",
                    const std::string& options = "") const {
    const std::string certificate = client.empty() ? "" : "-E " + folder + "/" + client + " ";
    return curl("https://" + page, "127.0.0.1", settings.https_port, certificate + options);
  }
  std::string openssl(const std::string& arguments, const std::string& input = "") const {
    return run_program(split("env -C " + folder + " openssl " + arguments, ' '), Capture::kBoth,
                       input)
        ->output;
  }
  std::string s_client(const std::string& host, const std::string& options,
                       uint16_t port = 0) const {
    return openssl(fmt::format("s_client -ign_eof -connect 127.0.0.1:{} -servername {} {}",
                               port == 0 ? settings.https_port : port, host, options),
                   "GET / HTTP/1.0\r\nHost: " + host + "\r\n\r\n");
  }
  static Result<std::string> authority_in(const std::string& certificates,
                                          const std::string& lists) {
    std::string json = testing::meta("ca") + R"("data":{"ca.crt":")";
    append_json_escaped(certificates, &json);
    json += R"(","ca.crl":")";
    append_json_escaped(lists, &json);
    return read_authority(
        testing::object_of(schema::builtin_kind("", "configmaps"), json + "\"}}"));
  }

  const std::string folder = make_directory();
  const int64_t now = std::time(nullptr);
  const pki::KeyPair ours = *pki::make_authority("ca", now),
                     theirs = *pki::make_authority("ca", now);
  const pki::KeyPair ann = *pki::issue(ours, {.common_name = "ann", .now_unix_seconds = now});
};

TEST_F(TlsTest, EachRequestNeedsACertificateForItsOwnHost) {
  settings.trusted_proxies = {"127.0.0.1/32"};
  guard("a.test", ours);
  guard("b.test", theirs);
  guard("b.test", ours, "/ours");
  apply();
  EXPECT_THAT(visit("a.test", "ann"), EndsWith("200"));
  EXPECT_THAT(visit("b.test", "eve"), EndsWith("200"));
  EXPECT_THAT(visit("a.test"), EndsWith("400"));
  EXPECT_THAT(visit("a.test", "eve"), EndsWith("400"));
  EXPECT_THAT(visit("b.test/ours", "eve"), EndsWith("400"));
  EXPECT_THAT(visit("b.test//%6furs", "eve"), EndsWith("400"));
  EXPECT_THAT(visit("b.test", "eve", "--http2 -H Host:a.test"), EndsWith("421"));
  EXPECT_THAT(visit("b.test", "eve", "--http1.1 -H Host:A.test.:443"), EndsWith("421"));
  EXPECT_THAT(visit("127.0.0.1", "ann", "-H Host:a.test"), EndsWith("400"));
  EXPECT_THAT(curl("a.test", "127.0.0.1", settings.http_port, "-H X-Forwarded-Proto:https"),
              EndsWith("400"));
  EXPECT_THAT(curl("a.test", "127.0.0.1", settings.https_port,
                   "--haproxy-protocol -H x-kubus-test:site0 --unix-socket " + directory + "/" +
                       test_socket(settings.https_port)),
              EndsWith("client certificate\n400"));
}

TEST_F(TlsTest, TheBackendGetsTheResultAndNeverTheClientsHeaders) {
  guard("a.test", ours).passes_certificate = true;
  guard("a.test", ours, "/optional").mode = nginx::ClientMode::kOptional;
  guard("a.test", ours, "/any").mode = nginx::ClientMode::kUnverified;
  guard("a.test", ours, "/ann").subject_pattern = "CN=(ann|a b)";
  guard("a.test", ours, "/bob").subject_pattern = "CN=bob";
  guard("a.test", ours, "/page").error_page = "https://help.test/a%20b";
  apply();
  const std::string forged =
      "-H SSL-Client-Verify:forged -H ssl_client_subject_dn:forged -H ssl-client-cert:forged";
  EXPECT_THAT(visit("a.test", "ann", forged),
              AllOf(HasSubstr("ssl-client-verify: SUCCESS\r"), HasSubstr("subject-dn: CN=ann\r"),
                    HasSubstr("issuer-dn: CN=ca\r"),
                    HasSubstr("ssl-client-cert: " + encode(ann.certificate_pem, "-", "%") + "\r"),
                    Not(HasSubstr("forged"))));
  EXPECT_THAT(visit("a.test/optional", "", forged),
              AllOf(HasSubstr("verify: NONE"), Not(HasSubstr("forged"))));
  EXPECT_THAT(visit("a.test/optional", "eve"), EndsWith("400"));
  EXPECT_THAT(visit("a.test/any", "eve"), HasSubstr("verify: FAILED"));
  EXPECT_THAT(visit("a.test/ann", "ann"), EndsWith("200"));
  EXPECT_THAT(visit("a.test/bob", "ann"), EndsWith("403"));
  EXPECT_THAT(visit("a.test/page", "", "-i"), HasSubstr("location: https://help.test/a%20b\r"));
}

TEST_F(TlsTest, WideHandshakesKeepCertificatesAndSpareOtherSites) {
  model.certificates = {{{"*.wild.test"}, for_server("wild")},
                        {{"own.end.test"}, for_server("own")}};
  model.default_certificates[settings.https_port] = for_server("default");
  guard("", ours);
  guard("*.wild.test", theirs);
  guard("ann.wild.test", ours);
  guard(".end.test", ours);
  for (Handshake& handshake : model.handshakes) handshake.is_strict = true;
  const std::map<std::string, std::string> open{
      {"open.test", "default"}, {"open.wild.test", "wild"}, {"own.end.test", "own"}};
  for (const auto& [host, certificate] : open) site(host);
  apply();
  for (const auto& [host, certificate] : open)
    EXPECT_THAT(visit(host, "", "-v"), AllOf(HasSubstr("CN=" + certificate), HasSubstr("x-real-ip"),
                                             Not(HasSubstr("Request CERT"))));
  for (const char* host : {"other.test", "ann.wild.test", "a.end.test", "a.b.end.test"}) {
    EXPECT_THAT(visit(host, "ann", "-v"), AllOf(HasSubstr("SUCCESS"), HasSubstr("Request CERT")));
    EXPECT_EQ(visit(host, "eve"), "000") << host;
  }
  EXPECT_THAT(visit("a.wild.test", "eve"), EndsWith("200"));
  EXPECT_EQ(visit("ann.wild.test"), "000");
  EXPECT_THAT(visit("127.0.0.1/.kubus/health"), EndsWith("200"));
  site("ann.wild.test", "/public");
  site(".free.test");
  reload();
  for (const char* client : {"", "eve"}) {
    EXPECT_THAT(visit("ann.wild.test/public", client), EndsWith("200"));
    EXPECT_THAT(visit("ann.wild.test", client), EndsWith("400"));
  }
  EXPECT_THAT(visit("a.b.free.test", "", "-v"),
              AllOf(HasSubstr("x-real-ip"), Not(HasSubstr("Request CERT"))));
}

TEST_F(TlsTest, ASessionCarriesNoVerificationToAnotherNamePortOrAuthority) {
  const uint16_t other_port = free_port();
  model.listeners[other_port] = true;
  ClientGuard& changing = guard("b.test", theirs);
  guard("a.test", ours);
  guard("b.test", ours, "/", other_port);
  apply();
  const auto served = HasSubstr(" 200 OK"), refused = HasSubstr(" 400 Bad");
  std::vector<std::string> resuming;
  for (const std::string version : {"-tls1_2", "-tls1_2 -no_ticket", "-tls1_3"}) {
    const std::string file = folder + "/session" + std::to_string(resuming.size());
    EXPECT_THAT(s_client("b.test", version + " -cert eve -sess_out " + file), served);
    // openssl writes no file if the server offers no session.
    resuming.push_back(version + (std::filesystem::exists(file) ? " -sess_in " + file : ""));
    EXPECT_THAT(s_client("b.test", resuming.back() + " -cert eve"), served);
    EXPECT_THAT(s_client("a.test", resuming.back()), refused);
    EXPECT_THAT(s_client("b.test", resuming.back(), other_port), refused);
  }
  changing.authority = model.handshakes[0].authority = ours.certificate_pem;
  reload();
  for (const std::string& options : resuming) EXPECT_THAT(s_client("b.test", options), refused);
}

TEST_F(TlsTest, RevokedAndExpiredCertificatesAreRefused) {
  std::ofstream(folder + "/bob") << joined(
      *pki::issue(ours, {.common_name = "bob", .now_unix_seconds = now}));
  std::ofstream(folder + "/old") << joined(
      *pki::issue(ours, {.common_name = "old", .now_unix_seconds = now - 200'000, .days = 1}));
  std::ofstream(folder + "/ca") << joined(ours);
  std::ofstream(folder + "/index") << "";
  std::ofstream(folder + "/config") << "[ca]\ndatabase=index\n";
  const std::string ca = "ca -config config -name ca -cert ca -keyfile ca -md sha256 ";
  openssl(ca + "-revoke bob");
  const auto authority = authority_in(joined(ours), openssl(ca + "-gencrl -crldays 1"));
  ASSERT_TRUE(authority);
  EXPECT_THAT(*authority, Not(HasSubstr("PRIVATE KEY")));
  guard("a.test", {*authority, ""});
  apply();
  EXPECT_THAT(visit("a.test", "ann"), EndsWith("200"));
  EXPECT_THAT(visit("a.test", "bob"), EndsWith("400"));
  EXPECT_THAT(visit("a.test", "old"), EndsWith("400"));
  EXPECT_FALSE(authority_in("", ""));
  EXPECT_FALSE(authority_in(ours.certificate_pem, "no list"));
  EXPECT_FALSE(authority_in(ours.certificate_pem + theirs.certificate_pem.substr(0, 200), ""));
}

// The backend is haproxy's own port for HTTPS.
TEST_F(TlsTest, BackendsAreVerified) {
  model.default_certificates[settings.https_port] = for_server("pod.test");
  guard("pod.test", ours).mode = nginx::ClientMode::kOptional;
  settings.system_authorities = folder + "/system list";
  std::ofstream(settings.system_authorities) << ours.certificate_pem;
  const std::map<std::string, BackendTls> cases{
      {"good", {"pod.test", ours.certificate_pem, joined(ann)}},
      {"system", {"pod.test", "", ""}},
      {"name", {"other.test", ours.certificate_pem, ""}},
      {"authority", {"pod.test", theirs.certificate_pem, ""}}};
  for (const auto& [host, tls] : cases) {
    Handling& handling = site(host);
    handling.tls = tls;
    handling.host = "pod.test";
    if (host == "good") handling.protocol = nginx::Protocol::kHttp2;
    // With a second endpoint, haproxy doesn't pause between its attempts.
    model.backends[model.routes.back().backend] = {{"127.0.0.1", settings.https_port},
                                                   {"127.0.0.2", settings.https_port}};
  }
  settings.shared_address = "127.0.0.2";
  apply();
  EXPECT_THAT(visit("good"), HasSubstr("verify: SUCCESS"));
  EXPECT_THAT(visit("system"), HasSubstr("verify: NONE"));
  EXPECT_THAT(visit("name"), EndsWith("503"));
  EXPECT_THAT(visit("authority"), EndsWith("503"));
  settings.system_authorities = Settings().system_authorities;
  ASSERT_TRUE(control.stop());  // after a reload, its connections to itself would keep the worker
  apply();
  EXPECT_THAT(visit("system"), EndsWith("503"));
}

TEST_F(TlsTest, CurvesThatClientsDoNotOfferAreRefused) {
  for (const std::string curve : {"P-256", "P-384", "P-521", "secp256k1"}) {
    const std::string pair = openssl(
        "req -x509 -nodes -subj /CN=a -keyout - -newkey ec -pkeyopt ec_paramgen_curve:" + curve);
    const std::string data =
        fmt::format(R"("data":{{"tls.crt":"{0}","tls.key":"{0}"}}}})", openssl("base64 -A", pair));
    const TlsSecret secret = read_tls_secret(
        testing::object_of(schema::builtin_kind("", "secrets"), testing::meta("a") + data));
    EXPECT_EQ(secret.pem.empty(), curve == "secp256k1") << secret.message;
  }
}

TEST_F(TlsTest, ChallengesAreAnsweredBeforeTheGuard) {
  guard("a.test", ours);
  model.challenges = {"print", {"a.test"}};
  apply();
  EXPECT_EQ(visit("a.test/.well-known/acme-challenge/token"), "token.print200");
}

}  // namespace
}  // namespace kubus::ingress
