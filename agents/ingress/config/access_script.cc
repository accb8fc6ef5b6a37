// What haproxy lacks for authentication, in Lua. Texts of objects reach it only as arguments.
#include "agents/ingress/config/access_rules.h"

namespace kubus::ingress {

const char* const kAccessScript = R"lua(
-- Apache's variant of MD5-crypt: the default of htpasswd, which crypt(3) lacks.
core.register_fetches("apr1", function(txn, salt)
  local password = txn.sf:http_auth_pass()
  if #password > 256 then return "" end
  local function md5(text) return txn.c:digest(text, "md5") end
  local sum = md5(password .. salt .. password)
  local text = password .. "$apr1$" .. salt
  for left = #password, 1, -16 do text = text .. sum:sub(1, left) end
  local bits = #password
  while bits > 0 do
    text = text .. (bits & 1 == 1 and "\0" or password:sub(1, 1))
    bits = bits >> 1
  end
  sum = md5(text)
  for i = 0, 999 do
    local odd = i & 1 == 1
    sum = md5((odd and password or sum) .. (i % 3 ~= 0 and salt or "") ..
              (i % 7 ~= 0 and password or "") .. (odd and sum or password))
  end
  local digits = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
  local out = ""
  for _, group in ipairs({{1, 7, 13}, {2, 8, 14}, {3, 9, 15}, {4, 10, 16}, {5, 11, 6}, {12}}) do
    local value = 0
    for _, at in ipairs(group) do value = value << 8 | sum:byte(at) end
    for _ = 0, #group do
      out = out .. digits:sub(value % 64 + 1, value % 64 + 1)
      value = value >> 6
    end
  end
  return out
end)

-- Returns the head of the request to the external server. It has the client's headers and no body.
local function auth_request(txn, headers, backend, method, host)
  local url = headers["x-forwarded-proto"][0] .. "://" .. txn.sf:req_fhdr("host") .. txn.sf:pathq()
  for _, name in ipairs({"transfer-encoding", "expect", "te", "upgrade", "http2-settings",
                         "x-original-uri", "x-forwarded-uri", "x-forwarded-method"}) do
    headers[name] = nil
  end
  for name, value in pairs({["host"] = host, ["connection"] = "close", ["content-length"] = "0",
                            ["x-kubus-auth"] = backend, ["x-original-url"] = url,
                            ["x-original-method"] = txn.sf:method(),
                            ["x-auth-request-redirect"] = txn.sf:pathq()}) do
    headers[name] = {[0] = value}
  end
  for name, value in txn:get_var("txn.auth_headers"):gmatch("([^:\n]+):([^\n]*)\n") do
    headers[name] = value ~= "" and {[0] = value} or nil
  end
  local lines = {method .. " " .. txn:get_var("txn.auth_path") .. " HTTP/1.1"}
  for name, values in pairs(headers) do
    for i = 0, #values do lines[#lines + 1] = name .. ": " .. values[i] end
  end
  return table.concat(lines, "\r\n") .. "\r\n\r\n"
end

-- Returns the status and a list of headers; nothing if the response is incomplete.
local function read_response(socket)
  local status = tonumber((socket:receive("*l") or ""):match("^HTTP/1%.%d (%d%d%d)") or "")
  local headers = {}
  while status do
    local line = socket:receive("*l")
    if not line then return end
    local name, value = line:match("^([^:]+): ?(.*)$")
    if not name then return status, headers end
    headers[#headers + 1] = {name = name:lower(), value = value}
  end
end

-- `copied`: names of headers, each between commas.
core.register_action("authorize", {"http-req"}, function(txn, path, backend, method, host, copied)
  local headers = txn.http:req_get_headers()
  -- The server is itself behind external authentication: asking again would never end.
  if headers["x-kubus-auth"] then return end
  -- Without its last line, haproxy has cut the list of the snippet's headers.
  if txn:get_var("txn.auth_headers"):sub(-2) ~= "\n:" then return end
  local socket = core.tcp()
  socket:settimeout(60)
  if not socket:connect("unix@" .. path) then return end
  socket:send(auth_request(txn, headers, backend, method, host))
  local status, answer = read_response(socket)
  socket:close()
  if not status then return end
  for name in copied:gmatch("[^,]+") do txn.http:req_del_header(name) end
  local cookies = {}
  for _, h in ipairs(answer) do
    if copied:find("," .. h.name .. ",", 1, true) then
      txn.http:req_add_header(h.name, h.value)
    end
    txn:set_var("txn.answer_" .. h.name:gsub("%W", "_"), h.value)
    if h.name == "set-cookie" then cookies[#cookies + 1] = h.value end
    if h.name == "www-authenticate" then txn:set_var("txn.auth_challenge", h.value) end
  end
  txn:set_priv(cookies)
  txn:set_var("txn.auth_status", status)
end, 5)

-- Asks the thread that checks passwords. `users` is the name of its backend.
core.register_action("log_in", {"http-req"}, function(txn, path, users)
  local client = txn.sc:hex(txn.sc:sha2(txn:get_var("txn.login_client")))
  local socket = core.tcp()
  socket:settimeout(30)
  if not socket:connect("unix@" .. path) then return end
  socket:send(table.concat({"GET / HTTP/1.1", "host: login", "connection: close",
                            "x-kubus-users: " .. users, "x-kubus-client: " .. client,
                            "x-kubus-login: " .. txn:get_var("txn.login"),
                            "authorization: " .. txn.sf:req_fhdr("authorization", 1), "", ""},
                           "\r\n"))
  local status = read_response(socket)
  socket:close()
  if status then txn:set_var("txn.login_status", status) end
end, 2)

-- The external server may renew the client's session.
core.register_action("add_cookies", {"http-res"}, function(txn)
  for _, cookie in ipairs(txn:get_priv() or {}) do txn.http:res_add_header("set-cookie", cookie) end
end)
)lua";

}  // namespace kubus::ingress
