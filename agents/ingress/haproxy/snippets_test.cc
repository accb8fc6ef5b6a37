// A real nginx runs each snippet, and haproxy must answer its translation in the same way.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <csignal>
#include <fstream>
#include <regex>

#include "agents/ingress/testing/annotations.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/programs.h"

namespace kubus::ingress {
namespace {

// It has the snippets where ingress-nginx puts them.
constexpr const char* kNginxFile = R"(
load_module /usr/lib/nginx/modules/ngx_http_headers_more_filter_module.so;
pid nginx.pid; master_process off; events {{}}
http {{
  access_log off; port_in_redirect off; default_type text/html;
  client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
  server {{
    listen 127.0.0.1:{};
    {}
    location / {{
      {}
      proxy_pass http://127.0.0.1:{};
    }}
  }}
}})";

// Returns the status, and those lines of the answer and the echoed request that snippets decide.
std::multiset<std::string> essence_of(const std::string& answer) {
  static const std::regex kDecided("(location:|x-own:|t-|text |(get|post) /).*|.*application/json");
  std::multiset<std::string> out{answer.substr(0, 12).erase(0, 9)};
  for (std::string_view line : split_text(answer, '\n')) {
    const std::string lower = to_lower(trimmed(line.substr(0, line.find(" HTTP/"))));
    if (std::regex_match(lower, kDecided)) out.insert(lower);
  }
  return out;
}

struct SnippetsTest : testing::AnnotationsTest {
  struct Request {
    std::string line, headers = {};
  };

  void SetUp() override {
    AnnotationsTest::SetUp();
    if (!std::filesystem::exists("/usr/sbin/nginx")) GTEST_SKIP() << "nginx isn't installed";
  }
  void TearDown() override { std::filesystem::remove_all(prefix); }

  void compare(const std::string& server, const std::string& location,
               const std::vector<Request>& requests) {
    extended = true;
    ingresses.clear();
    add("/", {{"server-snippet", server}, {"configuration-snippet", location}});
    ASSERT_EQ(serve(), "");
    const uint16_t port = free_port();
    std::ofstream(prefix + "/conf")
        << fmt::format(kNginxFile, port, server, location, servers["echo"]->port);
    const std::vector<std::string> command{
        "/usr/sbin/nginx", "-p", prefix, "-c", "conf", "-e", "log", "-g", "error_log log;"};
    auto started = output_of_program(command);
    ASSERT_TRUE(started) << started.error().message;
    for (const Request& r : requests) {
      const std::string headers = "Host: a.example\r\n" + r.headers;
      EXPECT_EQ(essence_of(exchange(r.line, headers, settings.http_port)),
                essence_of(exchange(r.line, headers, port)))
          << r.line << " " << r.headers;
    }
    // After a gentler signal, nginx would remove this file at some later time.
    pid_t nginx = 0;
    std::ifstream(prefix + "/nginx.pid") >> nginx;
    ASSERT_GT(nginx, 1);
    EXPECT_EQ(kill(nginx, SIGKILL), 0);
  }

  std::string prefix = make_directory();
};

TEST_F(SnippetsTest, LocationsHaveTheOrderOfNginx) {
  compare(R"(location /docs { return 200 "text prefix"; }
             location /docs/deep { return 200 'text deeper'; }
             location ~* "\.(bak|sql){1}$" { deny all; }
             location ^~ /raw { location = /raw/a { return 204; } return 410; }
             location =/docs/a.bak { default_type application/json; return 200 "text exact"; }
             location /empty { allow all; access_log off; }  # a comment; }
             location /both { deny all; return 418; }
             location /office { allow 127.0.0.0/8; deny all; }
             location /home { allow 192.0.2.1; deny 127.0.0.1; allow all; })",
          "location /metrics { deny all; }",
          {{"GET /"},
           {"GET /docsx"},
           {"GET /docs/deep/a"},
           {"GET /docs/b.BAK"},
           {"GET /docs/a.bak"},
           {"GET /raw/a.sql"},
           {"GET /raw/a"},
           {"GET /a%2esql"},
           {"GET /empty"},
           {"GET /both"},
           {"GET /office"},
           {"GET /home"},
           {"GET //%6detrics"},
           {"GET /%2Fmetrics?a"},
           {"GET /Metrics"},
           {"GET /a.sql%0a"},
           {"GET /a%3fb+c.sql"}});
}

TEST_F(SnippetsTest, RedirectsAndRewritesKeepQueries) {
  compare(R"(rewrite ^/feed/(\w+)$ /index.php?feed=$1 last;
             rewrite ^/feed /never;
             rewrite ^/hidden /secret;
             location /secret { return 403; }
             location ~ ^/user/(\d+)/(.*) { return 308 https://b.example/$2/$1x$is_args$args; }
             location = /dav { return 301 /remote/dav; })",
          R"(rewrite ^(/app)$ $1/ redirect;
             rewrite ^/drop /kept? permanent;
             rewrite ^/v1/(.*) /$1 break;
             if ($uri = /late) { return $scheme://$host/later; })",
          {{"GET /feed/a"},
           {"GET /feed/a?b=c"},
           {"GET /feed"},
           {"GET /hidden"},
           {"GET /user/7/a/b?c"},
           {"GET /user/7/"},
           {"GET /dav?a"},
           {"GET /app?a"},
           {"GET /drop?a"},
           {"GET /v1/late?a"},
           {"GET /v1/a%20b"},
           {"GET /late"}});
}

TEST_F(SnippetsTest, ConditionsReadTheRequest) {
  compare(R"(if ( $http_user_agent ~* (bot|spider) ) { return 444; })",
          R"(set $both "";
             if ($request_method != GET) { set $both "${both}a"; }
             if ($cookie_Session = "") { set $both "${both}b"; }
             if ($both = ab) { return 401; }
             if ($arg_Debug) { return 200 "text $arg_debug $remote_addr"; }
             if ($http_key !~ '^(|a b)$') { return 403; })",
          {{"GET /"},
           {"GET /", "User-Agent: a, Bot\r\n"},
           {"POST /"},
           {"POST /", "Cookie: a=b; session=1\r\n"},
           {"POST /", "Cookie: mysession=1\r\n"},
           {"GET /?debug=0"},
           {"GET /?nodebug=1"},
           {"GET /?a&DEBUG=x%20y&debug=z"},
           {"GET /", "Key: a b\r\n"},
           {"GET /", "Key: a\r\n"}});
}

TEST_F(SnippetsTest, HeadersFollowTheirBlocks) {
  compare("proxy_hide_header X-Own;",
          R"(add_header T-Success 1; add_header T-Always "$http_origin" always;
             more_set_headers "T-Odd: 100%  '#{a}' \"%[src]\" \\ if TRUE" "T-Method: $request_method";
             proxy_set_header T-User ""; proxy_set_header T-Uri $request_uri;
             more_set_input_headers "T-In: 1";
             if ($request_method = OPTIONS) { add_header T-Success 2; more_clear_headers T-Odd; return 204; }
             if ($args ~ ^fail) { return 503 'text a\ntext b'; })",
          {{"GET /a?b", "T-User: eve\r\nT-In: 2\r\n"},
           {"OPTIONS /", "Origin: a\r\n"},
           {"GET /?fail", "Origin: a\r\n"}});
}

}  // namespace
}  // namespace kubus::ingress
