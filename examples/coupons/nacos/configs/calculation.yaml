discount_max: 50.00
