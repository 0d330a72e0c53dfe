package provider

import "time"

const acceptedSecret = "0f6b1c52d9a84e37b5c0a1d2e3f4a5b6"

const myFatoorahCopy = "my-fatoorah/library 2.2, as copied in rasha-saeed/myfatoorah-php-library 043b42d"

// acceptedVectors are requests that the provider's own verifier accepted, for providers whose
// code e2e/oracle cannot install. If you change a request, run that verifier on it again.
var acceptedVectors = []vector{
	{
		preset: "airwallex", from: "airwallex/paymentacceptance-plugin-woocommerce 29407a4", secret: acceptedSecret,
		header: map[string]string{"X-Signature": "91e18fbd60b51e83358ba0817aeded78ab16d43e69382a8c210fbea6dd1c9e4a", "X-Timestamp": "1798710080542"},
		body:   `{"id":"evt_100_2026030405060712_8321220011893766","name":"payment_intent.succeeded","account_id":"acct_Xk3mP9qLRt2vB7wN","created_at":"2026-03-04T05:06:07+0000","data":{"object":{"id":"int_hkdm7x2p9gq4w8zr1tb","amount":49.9,"captured_amount":49.9,"currency":"USD","merchant_order_id":"order-1001","status":"SUCCEEDED"}},"note":"Zoë 支払 😀 a/b \/ \u00e9 <&> \u2028","sum":10.50,"none":null,"empty":"","nested":{"z":[{"b":1,"a":2}],"a":{}}}`,
		at:     time.UnixMilli(1798710080542),
	},
	{
		preset: "btcpay", from: "btcpayserver/btcpayserver-greenfield-php 60e6be5", secret: acceptedSecret,
		header: map[string]string{"Btcpay-Sig": "sha256=6d0ff2fc6af2121b0b3549653a90a0c569ebe93d40955718584f69916a11f6d0"},
		body:   `{"manuallyMarked":false,"overPaid":false,"deliveryId":"PENf2czGBzTepjzSJdt6Nz","webhookId":"6KQ4EmzqKowRgyBL65TwJg","originalDeliveryId":"PENf2czGBzTepjzSJdt6Nz","isRedelivery":false,"type":"InvoiceSettled","timestamp":1772600767,"storeId":"Fpuu6SqcR5RUF1o3eVjrpTKmNNmZWBd5","invoiceId":"7wVDq9NAnUTSbRLcXkP3mE","metadata":{"orderId":"1001"},"note":"Zoë 支払 😀 a/b \/ \u00e9 <&> \u2028","sum":10.50,"none":null,"empty":"","nested":{"z":[{"b":1,"a":2}],"a":{}}}`,
	},
	{
		preset: "multisafepay", from: "MultiSafepay/php-sdk c467313", secret: acceptedSecret,
		header: map[string]string{"Auth": "MTc5ODcxMDA4NDpmMjA1MTk2M2MyOWI3NzkwNDA2Zjg3NGM1Y2M1OGQ0MzJlYzhjNGIzODdhNDUyMjRiZDI3MjQ5NzgyOTNmMDc3ZjYzNWU0ZjFiNGU5ODZmNWRlYjZiN2ExMmZhYjJlYjkyNWE2ZjA2NzA5NzdjMTM1NWZkZDRlMGZkMTJjZDgxZQ=="},
		body:   `{"amount":2495,"amount_refunded":0,"created":"2026-03-04T06:04:11","currency":"EUR","customer":{"email":"buyer@example.com","locale":"nl_NL"},"description":"Order 1001","financial_status":"completed","modified":"2026-03-04T06:06:07","order_id":"order-1001","payment_details":{"type":"IDEAL"},"status":"completed","transaction_id":405182311,"note":"Zoë 支払 😀 a/b \/ \u00e9 <&> \u2028","sum":10.50,"none":null,"empty":"","nested":{"z":[{"b":1,"a":2}],"a":{}}}`,
		at:     time.Unix(1798710084, 0),
	},
	{
		preset: "fastspring", from: "FastSpring/fastspring-fsBuilds-examples c5f0ebb", secret: acceptedSecret,
		header: map[string]string{"X-Fs-Signature": "xQs8FJqoEUNUBYUJyMefMQGaht6iFLlxFsg17aDEgHk="},
		body:   `{"events":[{"id":"EVJZ4QK7TM5BHXFD2NRW6YC3LA","live":true,"processed":false,"type":"order.completed","created":1772600767000,"data":{"order":"8FqrTAgJRSKSQI3djH90eQ","reference":"SHOP260304-1001-19103","completed":true,"currency":"USD","total":15.0,"account":"FwlUjl4DSkOnZY8OqORkTw","customer":{"email":"buyer@example.com"},"items":[{"product":"pro","quantity":1,"subtotal":15.0}]}}],"note":"Zoë 支払 😀 a/b \/ \u00e9 <&> \u2028","sum":10.50,"none":null,"empty":"","nested":{"z":[{"b":1,"a":2}],"a":{}}}`,
	},
	{
		preset: "klarna", from: "klarna/sfcc-klarna-payments f617470", secret: acceptedSecret,
		header: map[string]string{"Klarna-Signature": "47c98fa6b24b12ec2b3e443d47268c15bd035318b05583abd57ba91b2a7fdff1"},
		body:   `{"metadata":{"event_type":"payment.request.state-change.completed","event_id":"d9f9b1a0-5b1a-4b0e-9d0a-0d8d0f1d3c7a","webhook_id":"krn:partner:global:notification:webhook:120e5b7e","live":false,"event_version":"v2","occurred_at":"2024-01-01T10:00:00Z","subject_account_id":"krn:partner:global:account:test:LWT2XJSE","recipient_account_id":"krn:partner:global:account:test:LWT2XJSE","product_instance_id":"krn:partner:product:payment:ad71bc48"},"payload":{"payment_request_id":"krn:payment:eu1:request:552603c0-fe8b-4ab1-aacb-41d55fafbdb4","payment_request_reference":"order-1001","state":"COMPLETED","previous_state":"IN_PROGRESS","amount":2500,"currency":"EUR"},"note":"Zoë 支払 😀 a/b \/ \u00e9 <&> \u2028","sum":10.50,"none":null,"empty":"","nested":{"z":[{"b":1,"a":2}],"a":{}}}`,
	},
	{
		preset: "nowpayments", from: "NowPaymentsIO/nowpayments-sdk-nodejs f923043", secret: acceptedSecret,
		header: map[string]string{"X-Nowpayments-Sig": "31c5c4d981114c1e2d66481e2df925e24b85c207e58c200559ae8b677f0e1528683f34639899e8f85dd22f9fb99c933e91a80e8a87028711b817e665b3b4547a"},
		body:   `{"payment_id":5077125051,"invoice_id":6273661001,"payment_status":"finished","price_amount":170,"price_currency":"usd","pay_amount":155.38559757,"actually_paid":155.38559757,"pay_currency":"trx","order_id":"order-1001","purchase_id":"6084744717","outcome_amount":154.6,"outcome_currency":"trx","fee":{"serviceFee":0.78,"currency":"trx","depositFee":0},"updated_at":1772600767000,"note":"Zoë 支払 😀 a/b \/ \u00e9 <&> \u2028","sum":10.50,"none":null,"empty":"","nested":{"z":[{"b":1,"a":2}],"a":{}}}`,
	},
	{
		preset: "ozow", from: "Ozow's WooCommerce plugin 1.2.0", secret: acceptedSecret,
		header:       map[string]string{"Content-Type": "application/x-www-form-urlencoded"},
		body:         `SiteCode=TSTSTE0001&TransactionId=81bc2c5c-8b3b-4a5c-9f3b-1f2e3d4c5b6a&TransactionReference=1001&Amount=10.50&Status=Complete&Optional1=Zo%C3%AB+A%2FB&Optional2=b&Optional3=c&Optional4=d&Optional5=Last&CurrencyCode=ZAR&IsTest=true&StatusMessage=Test&Hash=2bb98714dd574f94275f1bc87ee693ae8ba76a28199e7b3056603f4b2fd934636ac4b9c53e03541a767c2d30ac6394ddeb7e289e420f8e5345f92593d9131b91`,
		partlySigned: true,
	},
	{
		preset: "peach-checkout", from: "Peach's WooCommerce plugin 4.0.7", secret: acceptedSecret,
		header: map[string]string{"Content-Type": "application/x-www-form-urlencoded"},
		body:   `card.holder=Zo%C3%AB+A%2FB&customParameters%5BSHOP_id%5D=7&empty=&Zed=1&amount=22.50&checkoutId=13d35a4b0aa94a6e8c3d5f6e&currency=ZAR&id=8ac7a4a18cc3f1d2018cc4e5a6b70001&merchantTransactionId=1001&paymentBrand=VISA&paymentType=DB&result.code=000.100.110&result.description=Request+successfully+processed&timestamp=2024-01-01T10%3A00%3A00Z&signature=03ee3a8ef8ceeb5bda88268d6478b2551b6db68f9d5ea2be40a3b6716ae05054`,
	},
	{
		preset: "ozow", from: "Ozow's WooCommerce plugin 1.2.0", secret: acceptedSecret,
		header:       map[string]string{"Content-Type": "application/x-www-form-urlencoded"},
		body:         `SiteCode=TSTSTE0001&TransactionId=81bc2c5c&TransactionReference=1001&Amount=10.50&Status=Complete&CurrencyCode=ZAR&Hash=298b57e1b67cc7f8afae78c074b62d2f4cc5b91f55409991f44213c07ece03152cf0849b60e9b0868bd25d9706006e65a0908ad17e486fb476593d472539a2e1`,
		partlySigned: true,
	},
	{
		preset: "myfatoorah-v2", from: myFatoorahCopy, secret: acceptedSecret,
		header:       map[string]string{"Myfatoorah-Signature": "RBSERDvzM2C9AXL6D/YUHN8sBm0tRJK0Df8X7ZTwPfY="},
		body:         `{"Event":{"Code":1,"Name":"PAYMENT_STATUS_CHANGED","CountryIsoCode":"KWT","CreationDate":"2026-03-04T05:06:07.513Z","Reference":"WH-626519"},"Data":{"Invoice":{"Id":"6409988","Status":"PAID","ExternalIdentifier":"طلب\/1001"},"Transaction":{"Id":"86781","Status":"SUCCESS","PaymentMethod":"KNET","PaymentId":"07076409988323998875"},"Amount":{"BaseCurrency":"KWD","ValueInBaseCurrency":"12.5"}}}`,
		partlySigned: true,
	},
	{
		preset: "myfatoorah-v2", from: myFatoorahCopy, secret: acceptedSecret,
		header:       map[string]string{"Myfatoorah-Signature": "cPELquyDvv0LyQeE8/4AH+iheaxpQFGlfb8PRJquq1g="},
		body:         `{"Event":{"Code":2,"Name":"X"},"Data":{"Refund":{"Id":"111147","Status":"REFUNDED"},"Amount":{"ValueInBaseCurrency":"10.500"},"ReferencedInvoice":{"Id":"5620277"}}}`,
		partlySigned: true,
	},
	{
		preset: "myfatoorah-v2", from: myFatoorahCopy, secret: acceptedSecret,
		header:       map[string]string{"Myfatoorah-Signature": "PG4UG+GQGGIq6+vEpmwuYigAvBwJu9DBysvSI+HSyuU="},
		body:         `{"Event":{"Code":3,"Name":"X"},"Data":{"Deposit":{"Reference":"REF1","ValueInBaseCurrency":"1520.664","NumberOfTransactions":4}}}`,
		partlySigned: true,
	},
	{
		preset: "myfatoorah-v2", from: myFatoorahCopy, secret: acceptedSecret,
		header:       map[string]string{"Myfatoorah-Signature": "yOETbnwTKqisnZewbe3YgC8tqsmeMpBco53K1tWX3wA="},
		body:         `{"Event":{"Code":4,"Name":"X"},"Data":{"Supplier":{"Code":2},"KycDecision":{"Status":"APPROVED"}}}`,
		partlySigned: true,
	},
	{
		preset: "myfatoorah-v2", from: myFatoorahCopy, secret: acceptedSecret,
		header:       map[string]string{"Myfatoorah-Signature": "XWG9i+IPWhrN8ZidNkwKokdQ5OwAa6ydEdtqgW4h0yQ="},
		body:         `{"Event":{"Code":5,"Name":"X"},"Data":{"Recurring":{"Id":"RECUR1","Status":"ACTIVE","InitialInvoiceId":"55"}}}`,
		partlySigned: true,
	},
	{
		preset: "myfatoorah-v2", from: "my-fatoorah/library b5f87fa", secret: acceptedSecret,
		header:       map[string]string{"Myfatoorah-Signature": "VkrkO0cK96a4DPDkCmJh041O3N1NKwgnyfh0jVjjqrA="},
		body:         `{"EventType":1,"Event":"TransactionsStatusChanged","Data":{"InvoiceId":586170,"CustomerName":"أحمد a/b","CustomerEmail":null,"UserDefinedField":"","TransactionStatus":"SUCCESS","PaymentId":"100202","InvoiceValueInBaseCurrency":"10.500"}}`,
		partlySigned: true,
	},
	{
		preset: "myfatoorah-v2", from: "my-fatoorah/library b5f87fa", secret: acceptedSecret,
		header:       map[string]string{"Myfatoorah-Signature": "xCtqqjSzBaLIbDyvWIMIEsbxGLWQK06/Hu9JVHwVuGk="},
		body:         `{"EventType":2,"Event":"RefundStatusChanged","Data":{"RefundId":1,"RefundStatus":"REFUNDED","Amount":"10.500","Comments":null,"GatewayReference":"g"}}`,
		partlySigned: true,
	},
}
