name: salesforce
title: Salesforce outbound messages
docs: https://developer.salesforce.com/docs/atlas.en-us.api.meta/api/sforce_api_om_outboundmessaging_understanding.htm
payments: false
confidence: high
sources: [https://developer.salesforce.com/docs/atlas.en-us.api.meta/api/sforce_api_om_outboundmessaging_notifications.htm]
checked:
  date: "2026-11"
  read: [signature, key, retries, statuses]
mode: observe
mode_reason: messages are not signed, so there is nothing to verify

verify: {none: true}
secret:
  what: none; nothing is signed
setup:
  - Create an outbound message in Setup, and send it from a flow.

each: xml:/Envelope/Body/notifications/Notification
key:
  - {xml: /Envelope/Body/notifications/OrganizationId, root: true}
  - {xml: /Id}
key_signed: false
stable_retries: "yes"
stable_resend: "yes"
tags:
  organization: {xml: /Envelope/Body/notifications/OrganizationId}

sender_timeout: 60s
retries:
  for: 24h
  schedule: exponential backoff up to 2 h between attempts
  disables: unknown
success:                          # the ways in which SOAP libraries write a true Ack
  - "200 *>true</Ack>*"
  - "200 *>true</*:Ack>*"
  - "200 *Ack> true </*"
  - "200 *Ack>1</*"
changes_on_retry:
  - the record's values (read when the message is sent) and the grouping of notifications
notes:
  - "If only Salesforce can reach the path (restrict it by IP address or client certificate), set mode: enforce and verify: none to deduplicate by notification ID."
response: a SOAP acknowledgement, without which the message is resent
inbox_response: {header: {Content-Type: text/xml}, body: '<?xml version="1.0" encoding="UTF-8"?><s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/"><s:Body><notificationsResponse xmlns="http://soap.sforce.com/2005/09/outbound"><Ack>true</Ack></notificationsResponse></s:Body></s:Envelope>'}

sample:
  method: POST
  header: {Content-Type: text/xml; charset=utf-8, SOAPAction: '""'}
  body: <?xml version="1.0" encoding="UTF-8"?><soapenv:Envelope xmlns:soapenv="http://schemas.xmlsoap.org/soap/envelope/"><soapenv:Body><notifications xmlns="http://soap.sforce.com/2005/09/outbound"><OrganizationId>00D000000000001EAA</OrganizationId><ActionId>04k080000004CAbAAM</ActionId><EnterpriseUrl>https://shop.my.salesforce.com/services/Soap/c/60.0</EnterpriseUrl><PartnerUrl>https://shop.my.salesforce.com/services/Soap/u/60.0</PartnerUrl><Notification><Id>04l0800002nrC5BAAU</Id><sObject xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="sf:Opportunity" xmlns:sf="urn:sobject.enterprise.soap.sforce.com"><sf:Id>0060800000AbCdEAAV</sf:Id><sf:Amount>2500.0</sf:Amount><sf:StageName>Closed Won</sf:StageName></sObject></Notification></notifications></soapenv:Body></soapenv:Envelope>
  key: 00D000000000001EAA/04l0800002nrC5BAAU

probe:
  description: 'an outbound message that carries no object'
  body: '<?xml version="1.0" encoding="UTF-8"?><soapenv:Envelope xmlns:soapenv="http://schemas.xmlsoap.org/soap/envelope/"><soapenv:Body><notifications xmlns="http://soap.sforce.com/2005/09/outbound"><OrganizationId>oncegate-test</OrganizationId><Notification><Id>oncegate_900000000000001</Id></Notification></notifications></soapenv:Body></soapenv:Envelope>'
  event_id: 'oncegate_900000000000001'
